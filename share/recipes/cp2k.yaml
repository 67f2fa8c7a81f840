# CP2K, as in "Restarting" of its manual. The restart file is a whole input, with the state in it.
# PROJECT.EXIT would also end an SCF loop, whose forces are then wrong. EXIT_MD and EXIT_GEO do not.
program: [cp2k, cp2k.?smp, cp2k.?opt, cp2k.?dbg]
ignore_case: true
comment: '[!#].*'
if: {has: '^\s*RUN_TYPE\s+(MD|MOLECULAR_DYNAMICS|GEO_OPT|GEOMETRY_OPTIMIZATION|CELL_OPT)\s'}
values:
  input:
    - {option: -i}
    - {in: line, has: '^\S+ (-o \S+ )?([^- ]\S*)', text: '{2}'}
    - '-'
  project:
    - {has: '^\s*PROJECT(_NAME)?\s+"?([^" \t]+)', text: '{2}'}
    - PROJECT
  level:
    - {has: '^\s*RUN_TYPE\s+M', text: MD}
    - GEO
  step: {in: '{restart}', has: '^\s*STEP_START_VAL\s+([0-9]+)'}
  first:
    - {has: '^\s*STEP_START_VAL\s+([0-9]+)'}
    - '0'
  steps:
    - {has: '^\s*STEPS\s+([0-9]+)'}
    - '3'
checks:
  - of: '^\s*(@|ENSEMBLE\s)'
    only: '^\s*(@SET|@INCLUDE|ENSEMBLE\s+(NVE|NVT|NP[TE]_[IF]|LANGEVIN))(\s|$)'
    or_refuse: expected a usual ensemble, and no conditions
  - if: {has: '^\s*&MOTION'}
    after: '^\s*&MOTION'
    before: '^\s*&(END\s+MOTION|FORCE_EVAL|GLOBAL|EXT_RESTART)'
    of: '^\s*(&|@INCLUDE)'
    only: "^\\s*&(END|MD|THERMOSTAT|DEFINE_REGION|NOSE|CSVR|GLE|AD_LANGEVIN|LANGEVIN|BAROSTAT|GEO_OPT|CELL_OPT|L?BFGS|CG|LINE_SEARCH|2PNT|GOLD|\
      CONSTRAINT|FIXED_ATOMS|HBONDS|G3X3|G4X6|COLLECTIVE|RESTRAINT|\
      COORD|VELOCITY|MASS|FORCE|CHI|S|THERMOSTAT_ENERGY|RNG_INIT|AVERAGES|\\w*RESTART\\w*|\
      PRINT|EACH|ENERGY|PROGRAM_RUN_INFO|TRAJECTORY|VELOCITIES|FORCES|CELL|STRESS)(\\s|$)"
    or_refuse: expected a section of &MOTION whose state and files a restart is known to keep
  - lacks: '^\s*(PROJECT(_NAME)?|STEPS|STEP_START_VAL)\s.*\$'
    or_refuse: expected the value itself, without a variable
  - if: {has: '^\s*RUN_TYPE\s+M'}
    has: '^\s*STEPS\s+[0-9]'
    or_refuse: expected a line `STEPS N' in &MD
  - if: {has: '^\s*RUN_TYPE\s+M'}
    lacks: '^\s*&EXT_RESTART'
    or_refuse: CP2K counts STEPS from a step that only the other file has; expected that restart file itself as the input
  - lacks: '^\s*&RESTART\s+OFF(\s.*)?\n(.*\n)*\s*&END\s+MOTION'
    if: {lacks: '^\s*&SCF'}
    or_refuse: expected restart files, by `&RESTART ON' in &MOTION / &PRINT
  - lacks: '^\s*WALLTIME\s'
    or_refuse: WALLTIME also ends an SCF loop, and onward knows the time limit; expected no such line
  - if: {has: '^\s*RUN_TYPE\s+M'}
    has: &each_step '^\s*&RESTART(\s.*)?\n([^&]*\n)*\s*&EACH\s*\n([^&]*\n)*\s*MD\s+1\s'
    or_warn: CP2K writes no restart as it stops, so each stop costs the steps since the last one; `MD 1' in &MOTION / &PRINT / &RESTART / &EACH avoids that
  - if: {has: '^\s*ENSEMBLE\s+(NVT|NPT)'}
    has: '^\s*&(NOSE|CSVR|GLE|AD_LANGEVIN)(\s|$)'
    or_refuse: CP2K would leave the thermostat's state out of its restart file; expected its section, such as `&NOSE' in &THERMOSTAT
doubts:
  - if: &uncut {has: '^\s*FORMAT\s+(DCD|PDB|ATOMIC)|^\s*FILENAME\s'}
    after: failure
    text: &twice an output with its own FORMAT or FILENAME may have the frames since the last restart file twice
  - {if: [*uncut, {has: '^\s*RUN_TYPE\s+M'}, {lacks: *each_step}], after: restart, text: *twice}
  - if: &prints
      after: '^\s*&FORCE_EVAL'
      before: '^\s*&(END\s+FORCE_EVAL|MOTION)'
      has: '^\s*&PRINT\s*\n\s*&([^R]|R[^E])'
    after: failure
    text: &appended a file that a section &PRINT of &FORCE_EVAL appends to may have the steps since the last restart file twice
  - {if: [*prints, {has: '^\s*RUN_TYPE\s+M'}, {lacks: *each_step}], after: restart, text: *appended}
rewritten:
  - {file: '{project}-RESTART.wfn', older: '{project}-RESTART.wfn.bak-1'}
  - {file: '{project}-RESTART.kp', older: '{project}-RESTART.kp.bak-1'}
stop: {file: '{project}.EXIT_{level}', seconds: 600, looks_every: 20}
restart:
  files: ['{project}-1.restart', '{project}-1.restart.bak-[0-9]']
  whole: when_closed
  ending: '^ &END (FORCE_EVAL|EXT_RESTART)'
go_on:
  - read: '{restart}'
  - if: {has: '^\s*RUN_TYPE\s+M'}
    replace: '^( *STEPS) +[0-9]+'
    with: '{1} {first+steps-step}'
outputs:
  - files: '{project}-{pos,vel,frc}-1.xyz'
    frame: ' *[0-9]+\n i = *([0-9]+)'
  - files: '{project}-1.{ener,cell,stress}'
    frame: ' *([0-9]+) '
results: '{project}-pos-1.xyz'
tolerance: 2
