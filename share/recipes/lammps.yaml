# LAMMPS, as in "Restart a simulation" of its manual. An input is a program, which onward reads and rewrites itself.
# The checks list what a restart is known to continue. They see each command on one line, with single blanks and with
# the values of its variables. They do not see a setting that has ended before the next run, or that follows the last.
program: [lmp, lmp_*]
if: {in: line, lacks: ' -(h|help|sr|skiprun|r2\S+|restart2\S+)( |$)'}
language: lammps
values:
  input:
    - {option: [-i, -in]}
    - '-'
  echo: {option: [-e, -echo]}
checks:
  - in: options
    only: '^([^-]|-(in?|l|log|sc|screen|e|echo|v|var|k|kokkos|sf|suffix|pk|package|nc|nocite|c|cite|nb|nonbuf)( |$))'
    or_refuse: expected one simulation, with the usual options
  # read_restart finds anew which atoms are bonded neighbours, while a run keeps those of removed bonds.
  - of: '^(run|shell|timer|group|delete_bonds|delete_atoms) '
    only: '^(run \S+( upto| (start|stop|post) \S+| pre yes)*$|shell mkdir |delete_atoms |timer( (off|loop|normal|full|sync|nosync))+$|group \S+ (region|type|id|molecule|variable|include|subtract|union|intersect|empty|clear|delete)\b|delete_bonds .* (remove.* special|special.* remove))'
    lacks: '^delete_atoms .* bond yes'
    or_refuse: a restart cannot repeat this form of the command
  - of: '^pair_style '
    only: &pairs "^pair_(style|coeff \\S+ \\S+) (hybrid|\
      none|zero|soft|table|lj\\w*|coul|tip4p|buck\\w*|born|morse|yukawa|gauss|mie|nm|beck|zbl|harmonic|cosine|colloid|hbond|dpd|gayberne|resquared|\
      eam|meam|adp|eim|sw|tersoff|vashishta|airebo|rebo|rebomos|lcbop|edip|bop|atm|nb3b|comb3?|reaxff|reax|snap|mliap|pace|deepmd|gran|granular|body|line|tri\
      )(/| |$)"
    lacks: '^pair_style .* (mliappy|unified)\b'
    or_refuse: expected a pair style whose state a restart is known to keep
  - if: {has: '^pair_style hybrid'}
    of: '^pair_coeff \S+ \S+ [a-z]'
    only: *pairs
    or_refuse: expected a pair style whose state a restart is known to keep
  - of: '^(bond|angle|dihedral|improper)_style '
    only: "^\\S+( (hybrid|none|zero|nocoeff|harmonic|fene|morse|class2|gromos|nonlinear|charmm\\w*|cosine|opls|multi|nharmonic|fourier|helix|\
      cvff|umbrella|spica|table|linear|spline|[0-9]+)(/\\S+)?)+$"
    or_refuse: expected a style whose state a restart is known to keep
  - of: '^fix '
    only: "^fix \\S+ \\S+ (\
      (nve|nvt|npt|nph)(/(sphere|asphere|body))?|nve/(limit|noforce|line|tri)|nvt/sllod|rigid(/(nve|nvt|npt|nph))?(/small)?|move|\
      langevin|temp/(berendsen|rescale|csvr|csld)|press/berendsen|heat|ehex|deform|shake|rattle|momentum|recenter|enforce2d|\
      setforce|addforce|aveforce|lineforce|planeforce|freeze|gravity|efield|viscous|drag|indent|restrain|spring|spring/self|\
      wall/(reflect|lj93|lj126|lj1043|harmonic|morse|region|gran|gran/region)|deposit|qeq/(reaxff|reax|point|shielded)|property/atom|cmap|balance|\
      print|ave/(time|chunk|histo|atom|correlate)|reaxff/bonds\
      )(/(omp|kk|gpu|intel))?( |$)"
    or_refuse: expected a fix whose state a restart is known to keep
  - lacks: '^fix \S+ \S+ (ave/.* ave (running|window)|langevin\S* .* (tally yes|gjf)|wall/gran .* wiggle |rigid.* (infile |reinit |custom v_)|deform.* (variable |in several runs)|\S+ .*\$\(\S*elapsed)'
    or_refuse: a restart file lacks the state of this fix in this form
  # After read_restart, the first step subtracts another flow (lammps/lammps#2944).
  - if: {has: '^fix \S+ \S+ deform'}
    lacks: '^(fix|compute) \S+ \S+ (nvt/sllod|temp/deform)|^fix \S+ \S+ deform.* remap v'
    or_refuse: a restart would give this flow other forces in its first step
  - of: '^compute '
    only: "^compute \\S+ \\S+ (\
      temp(/(com|partial|region|sphere|asphere|body|deform|profile|ramp|chunk|cs))?|pressure|(pe|ke|stress|centroid/stress)(/atom)?|\
      erotate/\\S+|ke/rigid|pair|bond|angle|dihedral|improper|group/group|heat/flux|com|gyration|dipole|rdf|adf|reduce(/region)?|slice|\
      (centro|cna|coord|cluster|contact|orientorder|hexorder|entropy|displace|property|chunk)/atom|msd|vacf|\
      (com|vcm|gyration|property)/chunk|(property|pair|bond|angle|dihedral|improper)/local\
      )(/kk)?( |$)"
    or_refuse: expected a compute whose state a restart is known to keep
  - lacks: '^compute \S+ \S+ .* (average yes|ids once|refresh )'
    or_refuse: a restart file lacks the state of this compute in this form
  - of: '^variable '
    only: "^variable \\S+ ((index|loop|world|string|format|getenv|internal|delete)\\b|(equal|atom|vector) (([^A-Za-z]|[0-9.][eE])*(\
      [cfvidCF]2?_\\w+|\\$\\w|\\$\\{\\w+|:%[0-9.]*[efg]|\
      (count|mass|charge|[xvf]cm|bound|gyration|ke|angmom|torque|inertia|omega|g?r?mask)\\([^()]*|\
      sqrt|exp|ln|log|abs|sign|a?(sin|cos|tan)2?|ceil|floor|round|ternary|sum|min|max|ave|trap|slope|PI|\
      ramp|stagger|logfreq[23]?|stride2?|vdisplace|[sc]wiggle|step|elapsed|elaplong|dt|time|\
      atoms|bonds|angles|temp|press|[pk]e|e(total|vdwl|coul|pair|bond|angle|dihed|imp|mol|long|tail|nthalpy)|vol|density|\
      l[xyz]|[xyz](lo|hi|lat)|p?[xyz][xyz]|cell\\w+|fmax|fnorm|id|mass|type|mol|radius|q|[vf]?[xyz]\
      )(\\W|$))*([^A-Za-z]|[0-9.][eE])*$)"
    or_refuse: expected a variable that is known to have the same values after a restart
  - if: {has: '^run .* start |^thermo_style .* elapsed .*in several runs'}
    lacks: '^(variable|thermo_style) .*\belapsed\b'
    or_refuse: a restart would count `elapsed' anew
  - if: {has: '^(boundary .*[sm]|replicate |change_box |minimize |fix \S+ \S+ \S*(np[th]|deform|press/))'}
    lacks: '^(fix \S+ \S+ wall/[^r]|region ).* EDGE\b'
    or_refuse: the box may have another edge after a restart; expected a number, as by $(xlo)
  - of: '^dump '
    only: '^dump \S+ \S+ ((atom|custom|xyz|extxyz|local|yaml) \S+ [^% ]+( |$)|(atom|custom|xyz|extxyz|local|cfg|image)\S* \S+ \S*\*)'
    lacks: '^dump( \S+){4} [^* ]*\.(gz|bz2|zst|xz|lzma|lz4|bin|lammpsbin)( |$)'
    or_refuse: expected a dump in plain text, or one file for each step
  - lacks: '^dump_modify .* (every/time|maxfiles|units yes|LAST)\b'
    or_refuse: expected frames that do not depend on earlier ones
stop: {file: '{folder}/stop', seconds: 60}
restart: {files: '{folder}/restart.{step}', whole: always}
finished: {in: '{folder}/finished', has: '.'}
shrinks: {lacks: '^\s*processors(\s+[^* \t]+){3}'}
results: ['*.dump', '*.lammpstrj', 'dump.*']
tolerance: 2
