# The solvers of OpenFOAM. Each written time is a restart, in one folder for each rank.
program: ['*Foam', foamRun, foamMultiRun]
if: {in: line, lacks: '^(\S*/)?(\S*ToFoam|paraFoam|(overP|p)otentialFoam)( |$)| -(postProcess|help\S*|dry-run\S*|doc\S*|list\S*)( |$)'}
comment: '//.*|/\*([^*]|\n|\*+([^*/]|\n))*\*+/'
values:
  case:
    - {option: -case}
    - .
  input: '{case}/system/controlDict'
  times:
    - {if: {in: line, has: ' -parallel( |$)'}, text: processor}
  alone: {if: {in: line, lacks: ' -parallel( |$)'}, text: '{case}'}
checks:
  - of: '^\s*stopAt\s'
    only: 'stopAt\s+endTime\s*;'
    or_refuse: expected the line `stopAt endTime;'
  - has: '(^|;)\s*startFrom\s+latestTime\s*;'
    or_refuse: expected the line `startFrom latestTime;'
  - lacks: '^\s*purgeWrite\s+1\s*;'
    or_refuse: expected `purgeWrite 2;', so that one time is whole while the next is written
  - has: '^\s*writeFormat\s+binary\s*;|^\s*writePrecision\s+1[6-9]\s*;'
    or_warn: a restart rounds the fields; `writeFormat binary;' avoids that
  - has: '^\s*writeControl\s+timeStep\s*;'
    or_warn: a stop between two writes would shift all later ones, so a time limit costs the work since the last write; `writeControl timeStep;' avoids that
  - in: $FOAM_API
    has: '.'
    or_warn: $FOAM_API is not set, so this OpenFOAM may lack -opt-switch, and a time limit costs the work since the last write
start:
  if: [{has: '^\s*writeControl\s+timeStep\s*;'}, {in: $FOAM_API, has: '.'}]
  add: [-opt-switch, stopAtWriteNowSignal=12]
stop:
  if: [{has: '^\s*writeControl\s+timeStep\s*;'}, {in: $FOAM_API, has: '.'}]
  signal: USR2
  seconds: 120
restart:
  files: ['{case}/{times}*/{step}', '{alone}/{step}']
  whole: when_closed
  ending: '^// \*+ //'
# Each start has a folder of its own for the tables of function objects. Probes are named after their fields.
outputs:
  - files: '{case}/postProcessing/{*,*/*}/[0-9]*/{*.dat,[A-Za-z],rho,nut,p_rgh,omega,epsilon,alpha.water}'
    frame: ' *([0-9][-+.0-9e]*)\s'
results: ['{case}/{times}*/[0-9]*/{U,p}', '{alone}/[0-9]*/{U,p}']
tolerance: 2
