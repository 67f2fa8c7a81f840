# ONWARD_YAML: libyaml reads configs, and reads and writes task.yaml. YAML_CFLAGS, YAML_LIBS.
AC_DEFUN([ONWARD_YAML], [
ONWARD_PKG_NEEDED([YAML], [yaml-0.1], [-lyaml], [yaml.h], [yaml_parser_load],
  [libyaml-dev], [libyaml-devel], [yaml])
])
