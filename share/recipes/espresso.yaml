# pw.x of Quantum ESPRESSO, as in "Restarting" of its user guide.
# Only an orderly stop leaves a restart, and the next run overwrites it. So onward keeps a copy.
program: pw.x
ignore_case: true
comment: '!.*'
if: {lacks: '\bnstep *= *0+\b'} # That only checks the input.
values:
  input:
    - {option: [-i, -in, -inp, -input]}
    - '-'
  prefix:
    - {has: '\bprefix *= *[''"] *([^''"]*[^''" ])'}
    - pwscf
  outdir:
    - {has: '\boutdir *= *[''"] *([^''"]*[^''" /])'}
    - {in: $ESPRESSO_TMPDIR, has: '(.+)'}
    - .
  steps:
    - {has: '\bnstep *= *([0-9]+)'}
    - '50'
  # Version 7 writes the kind of dynamics and then the step. Version 6 writes an energy first.
  step:
    - if: {has: '\bcalculation *= *.md.'}
      in: '{outdir}/{prefix}.md'
      has: '\`\s*\S+\s+([0-9]+)\s'
    - if: [{has: '\bcalculation *= *.md.'}, {in: '{outdir}/{prefix}.md', lacks: '.'}]
      text: '0'
checks:
  - has: '^\s*&control\b'
    or_refuse: expected the namelist &CONTROL
  - lacks: '\bdisk_io *= *.(none|minimal|nowf)'
    or_refuse: expected disk_io = 'low', so that a stop can write a restart
  - lacks: '\bwfcdir *='
    or_refuse: expected the wavefunctions in outdir, without wfcdir
  - of: '\bcalculation *='
    only: '\bcalculation *= *. *(n?scf|bands|relax|vc-relax|md)\b'
    or_refuse: expected scf, nscf, bands, relax, vc-relax or md
  - of: '^\s*&'
    only: '^\s*&(control|system|electrons|ions|cell|end)\b'
    or_refuse: expected only namelists whose state a restart is known to keep
  - in: options
    only: '^([^-]|--?(i|in|inp|input|n[kbtd]|npools?|nband\w*|nbgrp|ntg|ntask_groups|ndiag|northo|nyfft|nmany|pd|use_pd)( |$))'
    or_refuse: expected one simulation, without a plug-in
  - if: {has: '\bcalculation *= *.md.'}
    lacks: '\brestart_mode *= *.restart'
    of: '\bion_dynamics *='
    only: '\bion_dynamics *= *.verlet'
    or_refuse: pw.x counts nstep anew in each start; expected dynamics of Verlet, from scratch
stop: {file: '{prefix}.EXIT', status: [2, 255], seconds: 600}
restart:
  files:
    - '{outdir}/{prefix}.wfc*'
    - '{outdir}/{prefix}.{save,xml,md,mdtrj,msd.dat,rdf.dat,bfgs,fire,update}'
    - '{outdir}/{prefix}.{restart,mix,oldwfc,old2wfc,oldrho,old2rho,igk,hub,ace,atwfc,satwfc}*'
  whole: after_stop
go_on:
  - {replace: '\brestart_mode *= *[''"][^''"]*[''"] *,?', with: ''}
  - {replace: '^\s*&control\b', with: "{0}\n  restart_mode = 'restart',"}
  - if: {has: '\bcalculation *= *.md.'}
    replace: '\bnstep *= *[0-9]+ *,?'
    with: ''
  - if: {has: '\bcalculation *= *.md.'}
    replace: '^\s*&control\b'
    with: "{0}\n  nstep = {steps-step},"
finished:
  if: {in: '{outdir}/{prefix}.save/data-file-schema.xml', has: '<(exit_)?status>'}
  in: '{outdir}/{prefix}.save/data-file-schema.xml'
  lacks: '<(exit_)?status>255<'
own_limit: {has: '\bmax_seconds *='}
results: '{outdir}/{prefix}.mdtrj'
tolerance: 1e-4
