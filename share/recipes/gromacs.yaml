# GROMACS, as in "Managing long simulations" of its user guide.
# mdrun renames a finished checkpoint into place, and cuts its outputs back to it by itself.
program: [gmx, gmx_mpi, gmx_d, gmx_mpi_d, gmx_mpi_*, mdrun, mdrun_mpi, mdrun_d, mdrun_mpi_d]
if: {in: line, has: '^(\S*/)?(mdrun\S*|gmx\S*( -\S+( [0-9]+)?)* mdrun)( |$)', lacks: ' -(h|version)( |$)'}
values:
  checkpoint:
    - {option: -cpo, has: '^(.*)\.cpt$'}
    - {option: -cpo}
    - {option: -deffnm}
    - state
  log:
    - {option: -g, has: '^(.*)\.log$'}
    - {option: -g}
    - {option: -deffnm}
    - md
checks:
  - in: line
    lacks: ' -nsteps [0-9]'
    or_refuse: mdrun counts -nsteps anew from each checkpoint; expected the steps in the .tpr, as by `gmx convert-tpr -nsteps N'
  - in: line
    lacks: ' -(multidir|multi|rerun)( |$)'
    or_refuse: expected one simulation that writes checkpoints, without -multidir or -rerun
  - in: line
    lacks: ' -cpt -| -cpnum( |$)'
    or_refuse: expected checkpoints under one name, without -cpnum or a negative -cpt
  - in: line
    lacks: ' -noappend( |$)'
    or_warn: with -noappend, the parts of an output may overlap; `gmx trjcat' drops such frames
stop: {signal: TERM, status: 1, seconds: 30}
restart:
  files: '{checkpoint}.cpt'
  whole: always
go_on: {drop: -cpi, add: [-cpi, '{restart}']}
finished: {in: '{log}{.log,.part[0-9]*.log}', after: '^Started mdrun', lacks: 'Run time exceeded|Received the .* signal'}
own_limit: {in: line, has: ' -maxh [0-9.]'}
results: ['*.gro', '*.trr']
tolerance: 2
