# LAMMPS, as in "Restart a simulation" of its manual. An input is a program, so this recipe takes only
# those that it can rewrite rightly: known commands, and one `run` from step 0.
program: [lmp, lmp_*]
if: {in: line, lacks: ' -(h|help|sr|skiprun|r2\S+|restart2\S+)( |$)'}
comment: '#.*|&[ \t]*\n'
values:
  input:
    - {option: [-i, -in]}
    - '-'
  steps: {has: '^\s*run\s+([0-9]+|\$\{\w+\}|\$\w)\s*$'}
  every: {has: '^\s*restart\s+([0-9]+)\s+\S+\s+\S+\s*$'}
  stem:
    - {has: '^\s*restart\s+[0-9]+\s+([^*$% \t]*)\*[^$% \t]*\s*$'}
    - {has: '^\s*restart\s+[0-9]+\s+([^*$% \t]+)\s*$', text: '{1}.'}
  tail:
    - {has: '^\s*restart\s+[0-9]+\s+\S*\*(\S*)\s*$'}
    - ''
  log:
    - {option: [-l, -log]}
    - log.lammps
checks:
  - in: line
    lacks: ' -(p|partition) '
    or_refuse: expected one partition
  - only: '^\s*(units|dimension|boundary|newton|processors|package|suffix|atom_(style|modify)|lattice|region|create_(box|atoms)|read_data|replicate|delete_atoms|displace_atoms|set|velocity|mass|group|(pair|bond|angle|dihedral|improper)_(style|coeff)|pair_modify|special_bonds|kspace_(style|modify)|dielectric|neighbor|neigh_modify|comm_(style|modify)|timestep|run_style|variable|compute|fix|fix_modify|thermo|thermo_(style|modify)|dump|dump_modify|undump|unfix|restart|min_(style|modify)|minimize|reset_timestep|run|write_(data|restart|dump)|print|echo|log)(\s|$)'
    or_refuse: expected only commands whose place after a restart the recipe knows
  - lacks: '^\s*run\s(.*\n)+\s*(run|minimize|dump|restart|log|create_atoms|replicate|delete_atoms|displace_atoms|set|velocity|group|reset_timestep)\s'
    or_refuse: expected one `run' at the end; give each further stage an input of its own
  - lacks: '^\s*(write_\w+|print\s.*\s(file|append))\s(.*\n)+\s*run\s'
    or_refuse: a restart would write this file again; expected it behind `run'
  - if: {has: '^\s*read_data\s', lacks: '^\s*\w+_coeff\s'}
    lacks: '^\s*\w+_style\s+hybrid'
    or_refuse: a restart file lacks the coefficients of a hybrid style; expected them in the input
  - has: '^\s*run\s+([0-9]+|\$\{\w+\}|\$\w)\s*$'
    or_refuse: expected a line `run N'
  - lacks: '^\s*(minimize|reset_timestep +[^0 ]|read_data .* add )'
    if: {lacks: '^\s*reset_timestep\s+0\s*$'}
    or_refuse: expected `reset_timestep 0' before `run'
  - lacks: '^\s*(reset_timestep\s+[^0 \t]|reset_timestep\s(.*\n)+\s*minimize\s|(dump|restart)\s(.*\n)+\s*minimize\s|read_data\s.*\s(add|fix)\s|group\s.*\s(dynamic|delete|clear)|(undump|unfix)\s(.*\n)+\s*run\s)'
    or_refuse: expected one system, fixed groups, and outputs only of a run from step 0
  - only: '^\s*(fix\s+\S+\s+\S+\s+(nve|nve/limit|nve/sphere|nvt|npt|nph|langevin|temp/berendsen|temp/rescale|temp/csvr|press/berendsen|shake|rattle|momentum|setforce|addforce|enforce2d|gravity|viscous|spring/self|wall/reflect|wall/lj93|wall/lj126)(\s|$)|[^f \t]|fix_modify)'
    or_refuse: expected only fixes whose state a restart keeps, and that write no file
  - lacks: '^\s*dump_modify\s.*\s(time|units|first|delay|skip|flush|header|every/time|append|maxfiles)\s'
    or_refuse: expected a dump with plain frames at fixed steps
  - lacks: '^\s*compute\s+\S+\s+\S+\s+(msd|vacf|displace/atom)\S+'
    or_refuse: expected a compute whose state a restart keeps
  - lacks: '^\s*variable\s+(\w+)\s+equal\s.*\b(l[xyz]|[xyz](lo|hi)|vol|density|temp|press|[pk]e|etotal|step|time|atoms|count|mass|xcm|bound|random|normal|[cfv]_\w+)\b(.*\n)+\s*([^p \t]|pair).*\$(\{\1\}|\1)'
    or_refuse: a later line takes this value as the input is read, and would get another one after a restart
  - lacks: '^\s*([^p \t]|pair).*\$\('
    or_refuse: this value may be another one after a restart
  - only: '^\s*(dump\s+\S+\s+\S+\s+((atom|custom|xyz|local)\s+\S+\s+[^% \t]*([^%zn \t]|xyz)(\s|$)|\S+\s+\S+\s+\S*\*)|[^d \t]|d[^u]|dump_)'
    or_refuse: expected a dump in plain text, or one file for each step
  - lacks: '^\s*dump\s+\S+\s+\S+\s+\S+\s+\S+\s+[^* \t]*\$[^* \t]*(\s|$)'
    or_warn: this file's name has a variable, so after a failure it has the frames since the last restart twice
  - has: '^\s*restart\s+[0-9]+\s+([^$% \t]+|\S+\s+\S+)\s*$'
    or_warn: a failure costs all work since the last time limit; a line such as `restart 10000 run.restart' avoids that
stop: {file: '{folder}/stop', seconds: 60}
restart:
  files: ['{folder}/restart.{step}', '{stem}{step}{tail}']
  whole: when_closed
  ending: 'LammpS RestartT'
go_on:
  # A restart file replaces the pair style, but many styles store nothing in it.
  - if: {has: '^\s*pair_coeff\s'}
    replace: '^[ \t]*(pair_style\s.*)\n(.*\n)*[ \t]*(create_box|read_data)\s.*'
    with: "{0}\n{1}"
  - {replace: '^[ \t]*(create_box|read_data)\s.*', with: 'read_restart "{restart}"'}
  - replace: '^[ \t]*(create_atoms|replicate|delete_atoms|displace_atoms|set|velocity|group|minimize|reset_timestep)\s.*'
    with: ''
  - replace: '^[ \t]*dump\s+(\S+)\s+\S+\s+\S+\s+\S+\s+[^* \t]+([ \t].*)?$'
    with: "{0}\ndump_modify {1} append yes delay {step+1}"
  - {replace: '^[ \t]*(log\s+\S+).*', with: '{1} append'}
  - {if: {in: line, lacks: ' -l(og)? none'}, drop: [-l, -log], add: [-log, none], replace: '\`', with: "log \"{log}\" append\n"}
start:
  - if: {has: '^\s*restart\s+[0-9]+\s+\S+\s+\S+\s*$'}
    replace: '^[ \t]*run\s'
    with: "restart {every} \"{folder}/restart.*\"\n{0}"
  - replace: '^[ \t]*run\s.*'
    with: |-
      variable onward_stop equal "is_file({folder}/stop)"
      fix onward_stop all halt 20 v_onward_stop > 0 error continue
      run {steps} upto start 0 stop {steps}
      unfix onward_stop
      if "$(step) < {steps}" then "write_restart '{folder}/restart.*'" quit
      print "The run has reached its last step." file "{folder}/finished" screen no
finished: {in: '{folder}/finished', has: '.'}
outputs:
  - named_by: '^\s*dump\s+\S+\s+\S+\s+[acl]\S+\s+\S+\s+([^*$ \t]+)(\s|$)'
    frame: 'ITEM: TIMESTEP\n([0-9]+)\n'
  - named_by: '^\s*dump\s+\S+\s+\S+\s+xyz\s+\S+\s+([^*$ \t]+)(\s|$)'
    frame: '[0-9]+\n *Atoms. Timestep: ([0-9]+)'
results: ['*.dump', '*.lammpstrj', 'dump.*']
tolerance: 2
