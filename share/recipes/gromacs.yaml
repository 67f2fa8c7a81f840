# GROMACS, as in "Managing long simulations" of its user guide.
# mdrun renames a finished checkpoint into place, and cuts its outputs back to it by itself. onward does that for PLUMED's.
program: [gmx, gmx_mpi, gmx_d, gmx_mpi_d, gmx_mpi_*, mdrun, mdrun_mpi, mdrun_d, mdrun_mpi_d]
if: {in: line, has: '^(\S*/)?(mdrun\S*|gmx\S*( -\S+( [0-9]+)?)* mdrun)( |$)', lacks: ' -(h|version)( |$)'}
comment: '#.*'
values:
  name: {option: -deffnm}
  input:
    - {option: -plumed, has: '^(.*\.dat)$'}
    - {option: -plumed, text: '{1}.dat'}
    - {in: line, has: ' -plumed( |$)', text: '{name}.dat'}
    - {in: line, has: ' -plumed( |$)', text: plumed.dat}
  system:
    - {option: -s, has: '^(.*)\.tpr$'}
    - {option: -s}
    - '{name}'
    - topol
  checkpoint:
    - {option: -cpo, has: '^(.*)\.cpt$'}
    - {option: -cpo}
    - '{name}'
    - state
  log:
    - {option: -g, has: '^(.*)\.log$'}
    - {option: -g}
    - '{name}'
    - md
checks:
  - in: options
    lacks: '^-nsteps [0-9]'
    or_refuse: mdrun counts -nsteps anew from each checkpoint; expected the steps in the .tpr, as by `gmx convert-tpr -nsteps N'
  - in: options
    only: "^([^-]|--?(\
      deffnm|s|o|x|c|e|g|cpi|cpo|cpt [0-9.]\\S*|dhdl|field|table[pb]?|px|pf|r[oast]|swap|awh|plumed|xvg|nsteps|maxh|\
      nt|ntmpi|ntomp|ntomp_pme|npme|pin|pinoffset|pinstride|gpu_id|gputasks|nb|nbfe|pme|pmefft|bonded|update|nstlist|\
      dd|ddorder|dds|dlb|rdd|rcon|gcom|pforce|stepout|resetstep|nice|\
      (no)?(v|append|reprod|tunepme|ddcheck|confout|resethway|quiet|backup|copyright)|nocpnum)( |$))"
    or_refuse: expected one simulation that writes its checkpoints under one name, with the usual options
  # The first word of a line is an action of PLUMED, or a keyword of the action above.
  # The work of a bias, as of MOVINGRESTRAINT, begins at 0 in each start.
  - only: "^\\s*(\\S+:\\s+)?(\\S+=\\S*|\\.\\.\\.|NOPBC|COMPONENTS|CALC_RCT|NLIST|\
      UNITS|MOLINFO|WHOLEMOLECULES|FIT_TO_TEMPLATE|WRAPAROUND|GROUP|COM|CENTER|FIXEDATOM|RESTART\\s*$|FLUSH|ENDPLUMED|\
      DISTANCES?|ANGLE|TORSION|POSITION|COORDINATION(NUMBER)?|CONTACTMAP|GYRATION|D?RMSD|(ALPHA|ANTIBETA|PARABETA)RMSD|ALPHABETA|\
      PATHMSD|DIPOLE|ENERGY|VOLUME|CELL|CONSTANT|COMBINE|CUSTOM|MATHEVAL|\
      (PB)?METAD|RESTRAINT|(UPPER|LOWER)_WALLS|BIASVALUE|EXTERNAL|PRINT)(\\s|$)"
    lacks: '\b(WALKERS_\w+|ADAPTIVE=DIFF|ACCELERATION|CALC_WORK|GRID_RFILES?|RESTART=NO)\b'
    or_refuse: expected an action of PLUMED whose state a restart is known to keep
  - lacks: '\bPRINT\b'
    or_warn: with each restart, PLUMED repeats the header of this file, and the row of the checkpoint's step. It also begins PLUMED.OUT anew
doubts:
  - if: {in: line, has: ' -noappend( |$)'}
    after: failure
    text: the parts that -noappend writes may overlap; `gmx trjcat' drops such frames
  - if: {in: '{system}.tpr', has: 'colvar\s*\{'}
    after: restart
    text: the files of Colvars, such as *.colvars.traj, begin anew or overlap
stop: {signal: TERM, status: 1, seconds: 30}
restart:
  files: '{checkpoint}.cpt'
  whole: always
follow: {in: line, has: ' -plumed( |$)'}
switches: PLUMED_LOAD_NODEEPBIND # Otherwise PLUMED calls the C library past onward.
locks: '{log}.log'
go_on:
  - {drop: -cpi, add: [-cpi, '{restart}']}
  # With -deffnm, mdrun makes these two names up, and does not know them again in its checkpoint.
  - if: [{in: line, lacks: ' -p[xf]( |$)'}, {in: '{restart}', has: '_pullx\.xvg'}]
    add: [-px, '{name}_pullx.xvg', -pf, '{name}_pullf.xvg']
finished: {in: '{log}{.log,.part[0-9]*.log}', after: '^Started mdrun', lacks: 'Run time exceeded|Received the .* signal'}
own_limit: {in: line, has: ' -maxh [0-9.]'}
shrinks: {in: line, lacks: ' -(dd|npme [1-9]\S*|gputasks|reprod)( |$)'}
remade:
  file: '{system}.tpr'
  same: |-
    { "$0" check -s1 "$1" -s2 "$2" -tol 0 -abstol 0 2>/dev/null || echo "$0 check has failed"; } |
      awk 'NF && !/^comparing |seed \(|^v\[/ { print; exit 1 }'
results: ['*.gro', '*.trr']
tolerance: 2
