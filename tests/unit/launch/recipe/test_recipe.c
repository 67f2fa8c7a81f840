/* test_recipe.c - the reader of recipes, the shipped ones, and the decisions about a code's files.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/texts.h"
#include "base/words.h"
#include "launch/recipe/lammps_variables.h"
#include "launch/recipe/output_cut.h"
#include "launch/recipe/recipe_file.h"
#include "launch/recipe/recipe_find.h"
#include "launch/recipe/recipe_run.h"
#include "run_suite.h"
#include "store/io/file.h"

#define COUNT(list) (int)(sizeof list / sizeof *list)
#define HAS(text, part) ck_assert_msg(strstr(text, part), "expected `%s' in `%s'", part, text)
#define LEAST "program: a\nrestart: {files: b, whole: always}\n"
#define FOAM "startFrom latestTime;\nwriteControl timeStep;\nwriteFormat binary;\n"
#define FOAM_END "\n// ***** //\n"
#define MELT "create_box 1 b\ncreate_atoms 1 box\nfix 1 all nve\ndump d all atom 5 o.dump\n"

static char folder[64], shipped[PATH_MAX];
static struct recipe_run run;
static struct texts line;
static struct error error;
static time_t now_s;

static void begin(void)
{
    ck_assert(realpath(SHIPPED_RECIPES, shipped));
    ck_assert(mkdtemp(strcpy(folder, "/tmp/onward-recipe.XXXXXX")) && chdir(folder) == 0);
    setenv("ONWARD_RECIPE_PATH", shipped, 1);
    setenv("XDG_CONFIG_HOME", folder, 1);
    setenv("FOAM_API", "2412", 1);
    unsetenv(RECIPE_VARIABLE);
    now_s = time(NULL) - 20;
}

static void end(void)
{
    recipe_use_clear(&run.use);
    json_decref(run.state);
    json_decref(run.warnings);
    texts_clear(&line);
    file_remove_tree(folder);
}

/* Each file is a second newer than the one before. */
static void put(const char *path, const char *text)
{
    char parent[PATH_MAX];
    now_s++;
    ck_assert(!file_parent(parent, sizeof parent, path, NULL) &&
              !file_make_directories(parent, NULL));
    ck_assert(!file_replace_unsynced(path, text, strlen(text), NULL, NULL));
    ck_assert(!utimensat(AT_FDCWD, path, (struct timespec[]){{now_s, 0}, {now_s, 0}}, 0));
}

static const char *text_of(const char *path)
{
    static char text[4096];
    char *read = recipe_use_read(path, 0);
    snprintf(text, sizeof text, "%s", read ? read : "(missing)");
    free(read);
    return text;
}

static int open_line(const char *text)
{
    for (size_t length; *text; text += length + (text[length] == ' '))
        texts_add(&line, "%.*s", (int)(length = strcspn(text, " ")), text);
    run.use.words = line.at;
    run.use.word_count = line.count;
    return recipe_run_open(&run, "run", 0, true, &error);
}

static const char *next_line(void)
{
    static char text[1024];
    struct words words = words_start(text, sizeof text);
    struct recipe_start start;
    ck_assert_msg(recipe_run_prepare(&run, &start, &error) == ONWARD_OK, "%s", error.text);
    for (size_t i = 0; i < json_array_size(start.words); i++)
        words_add(&words, "%s%s", i ? " " : "", json_string_value(json_array_get(start.words, i)));
    json_decref(start.words);
    return text;
}

static const char *const wrong[][2] = {
    {"", "r:1: the recipe: expected keys"},
    {"- a\n", "r:1: the recipe: expected lines of the form"},
    {"program: a\n", "expected the key restart"},
    {"program: a\n\trestart: b\n", "r:2: expected YAML"},
    {LEAST "program: c\n", "r:3: program: expected this key only once"},
    {LEAST "stop:\n  sgnal: TERM\n", "r:4: sgnal: unknown key: expected if, signal,"},
    {LEAST "stop:\n  signal: KILL\n", "r:4: signal: KILL: expected a signal"},
    {LEAST "stop: {file: a, seconds: 1m}\n", "r:3: seconds: 1m: expected a number"},
    {LEAST "stop: {seconds: 1}\n", "r:3: stop: expected the key signal or file"},
    {LEAST "stop:\n  file: {name}\n", "r:4: file: expected a text, in quotes"},
    {LEAST "stop:\n  file:\n", "r:4: file: expected a value"},
    {LEAST "go_on: {add: '{restrat}'}\n", "r:3: add: {restrat}: expected a name"},
    {LEAST "go_on: {replace: a}\n", "r:3: replace: expected the key with"},
    {LEAST "finished: {has: '('}\n", "r:3: has: expected a regular expression"},
    {LEAST "if: &a {has: a, if: *a}\n", "expected at most"},
    {LEAST "checks: {or_warn: a}\n", "r:3: checks: expected the key has, lacks or only"},
    {LEAST "if: {in: Line, has: a}\n", "r:3: in: Line: expected small letters"},
    {LEAST "outputs: []\n", "r:3: outputs: expected at least one item"},
    {LEAST "---\nstop: {file: a}\n", "r:4: the recipe: expected one"},
    {"program: a\nrestart: {files: b, whole: yes}\n", "r:2: whole: yes: expected always,"},
    {"program: a\nrestart: {files: '{step}/b', whole: always}\n", "r:2: files: "},
};

START_TEST(a_wrong_recipe_gets_its_line_and_key)
{
    json_t *recipe;
    put("r", wrong[_i][0]);
    ck_assert_int_eq(recipe_file_read("r", &recipe, &error), ONWARD_ERR_INPUT);
    HAS(error.text, wrong[_i][1]);
    json_decref(recipe);
}
END_TEST

START_TEST(a_recipe_from_windows_is_the_same)
{
    json_t *one, *other;
    put("one", LEAST "stop:\n  signal: SIGusr1\n");
    put("other",
        "\xef\xbb\xbfprogram: a\r\nrestart: {files: b, whole: always}\r\nstop:\r\n  signal: USR1");
    ck_assert(!recipe_file_read("one", &one, &error) && !recipe_file_read("other", &other, &error));
    ck_assert(json_equal(one, other));
    json_decref(one);
    json_decref(other);
}
END_TEST

/* A line, the file `in` or the case's controlDict, and the recipe's name or a part of the warning.
 */
static const char *const lines[][3] = {
    {"gmx_mpi mdrun -deffnm md", "", "gromacs"},
    {"/opt/bin/gmx -quiet -nice 3 mdrun", "", "gromacs"},
    {"apptainer exec a.sif gmx mdrun -deffnm gmx", "", "gromacs"},
    {"gmx_mpi grompp -o mdrun", "", ""},
    {"gmx help mdrun", "", ""},
    {"gmx mdrun -h", "", ""},
    {"python3 a.py gmx mdrun", "", ""},
    {"gmx mdrun : -n 2 other", "", ""},
    {"gmx mdrun -nsteps 5", "", "counts -nsteps anew"},
    {"gmx mdrun -nsteps -1 -npme -1 -v", "", "gromacs"},
    {"gmx mdrun -v -ei sam.edi", "", "`-ei sam.edi': expected"},
    {"gmx mdrun -cpt -1", "", "`-cpt -1': expected"},
    {"gmx mdrun -plumed", "d: DISTANCE ATOMS=1,2\nMETAD ...\n ARG=d # a\n... METAD\n", "gromacs"},
    {"gmx mdrun -plumed plumed", "d: DISTANCE ATOMS=1,2\nABMD ARG=d\n", "plumed.dat:2: `ABMD"},
    {"pw.x -in in -plumed", "&control\n/\n", "`-plumed': expected"},
    {"pw.x -in in", "&control\ncalculation='vc-md'\n/\n", "in:2: `calculation"},
    {"cp2k.psmp -i in", "RUN_TYPE MD\n&MOTION\n&MD\nSTEPS 5\n&END\n&END MOTION\n&DFT\n", "cp2k"},
    {"cp2k.psmp -i in", "RUN_TYPE MD\n&MOTION\nSTEPS 5\n&FREE_ENERGY\n&END MOTION\n",
     "in:4: `&FREE_ENERGY'"},
    {"pw.x -in in", "&control\n! disk_io='none'\n/\n", "espresso"},
    {"pw.x -in in", "&CONTROL\r\n  DISK_IO = \"none\"\r\n/\r\n", "in:2: `DISK_IO = \"none\"'"},
    {"pw.x -in missing", "", "missing: expected an input"},
    {"cp2k.psmp in", " run_type energy\n", ""},
    {"cp2k.psmp -o out in", " run_type md\n steps 5\n", "cp2k"},
    {"cp2k.psmp -i in", "RUN_TYPE MD\nSTEPS 5\nWALLTIME 60\n", "in:3: `WALLTIME 60'"},
    {"cp2k.psmp -i in", "RUN_TYPE MD\nSTEPS 5\nENSEMBLE NVT\n", "such as `&NOSE'"},
    {"icoFoam", FOAM, "openfoam"},
    {"gmshToFoam in", "", ""},
    {"icoFoam", "/* a\nstartFrom latestTime;\n*/\nstartFrom startTime;\n",
     "`startFrom latestTime;'"},
    {"lmp -in in", MELT "pair_coeff * * &\n 1 1\nrun 10 # steps\n", "lammps"},
    {"lmp -in in", "minimize 0 0 9 9\nreset_timestep 0\n" MELT "run ${n}\n", "lammps"},
    {"lmp -in in", "minimize 0 0 9 9\n" MELT "run 10\nwrite_data first\nrun 10\n", "lammps"},
    {"lmp -in in", MELT "fix 2 all box/relax iso 0\nminimize 0 0 9 9\nunfix 2\nrun 10\n", "lammps"},
    {"lmp -in in", MELT "variable t equal 1e-3*c_a[1]+count(all)\nvariable l equal ${t}\nrun 10\n",
     "lammps"},
    {"lmp -in in", MELT "minimize 0 0 9 9\n", "in:5: `minimize 0 0 9 9': expected a `run'"},
    {"lmp -in in", MELT "label a\nrun 10\njump SELF a\n", "expected fewer turns"},
    {"lmp -in in", MELT "jump SELF a\nrun 10\n", "in: expected `label a'"},
    {"lmp -in in", MELT "run 10\nvelocity all set 0 0 0\n", "lammps"},
    {"lmp -in in", MELT "fix 2 all deform 1 x erate 1\nrun 10\n", "lammps"},
    {"lmp -in in", MELT "fix 2 all deform 1 xy erate 1 remap v\nrun 10\n", "other forces"},
    {"lmp -in in", MELT "include in\n", "fewer nested files"},
    {"lmp -in in", MELT "include missing\n", "in:5: `include missing'"},
    {"lmp -in in", MELT "run 10\nif \"$(temp) > 1\" then \"run 10\"\n", "in:6: `if "},
    {"lmp -in in", MELT "variable r equal random(0,1,2)\nrun 10\n", "in:5: `variable r"},
    {"lmp -in in", MELT "variable r equal 2*cpu\nrun 10\n", "in:5: `variable r"},
    {"lmp -in in", MELT "variable r file values\nrun 10\n", "in:5: `variable r"},
    {"lmp -in in -v s gcmc", MELT "fix 2 all $s 1\nrun 10\n", "in:5: `fix 2 all gcmc"},
    {"lmp -in in", MELT "fix 2 all ave/time 1 1 2 c_a ave running\nrun 10\n", "in:5: `fix 2"},
    {"lmp -in in", MELT "fix 2 all deform 1 x erate 1\nrun 10\nrun 10\n",
     "in:5: `fix 2 all deform"},
    {"lmp -in in", MELT "run 10 every 2 NULL\n", "in:5: `run 10 every"},
    {"lmp -in in", MELT "temper 1 2\nrun 10\n", "in:5: `temper 1 2'"},
    {"lmp -in in", MELT "pair_style hybrid sw zbl 1 2\npair_coeff 1 1 zbl 7 7\nrun 10\n", "lammps"},
    {"lmp -in in", MELT "pair_style hybrid sw srp 1\npair_coeff 1 1 srp 7\nrun 10\n",
     "in:6: `pair_coeff"},
    {"lmp -in in", MELT "delete_bonds all bond 1 remove\nrun 10\n", "in:5: `delete_bonds all"},
    {"lmp -in in", MELT "delete_bonds all bond 1 remove special\nrun 10\n", "lammps"},
    {"lmp -in in", MELT "delete_atoms group a bond yes\nrun 10\n", "in:5: `delete_atoms group"},
    {"lmp -in in", MELT "delete_atoms group a mol yes\nrun 10\n", "lammps"},
    {"lmp -in in", MELT "pair_style gran/hooke/history 1\nrun 10\n", "lammps"},
    {"lmp -in in", MELT "pair_style soft 1\nrun 10\npair_style gran/hooke 1\nrun 10\n", "lammps"},
    {"lmp -in in", MELT "pair_style soft 1\nrun 10\npair_style granular\nrun 10\n",
     "the friction of its"},
    {"lmp -in in", MELT "pair_style hybrid gran/hertz/history 1 zbl 1 2\nrun 10\n",
     "the friction of its"},
    {"lmp -in in", "read_restart plumed.da\npair_style granular\nrun 10\n", "the friction of its"},
    {"gmx mdrun -plumed", "r: MOVINGRESTRAINT ARG=d\n", "`r: MOVINGRESTRAINT ARG=d'"},
    {"lmp -in real/lammps/melt.in", "", "lammps"},
    {"cp2k.psmp -i real/cp2k/md.inp -o md.out", "", "cp2k"},
    {"pw.x -nk 2 -in real/espresso/md.in", "", "espresso"},
    {"icoFoam -parallel -case real/openfoam", "", "openfoam"},
    {"gmx_mpi mdrun -deffnm md -reprod -dlb no -ntomp 1 -cpt 0.02", "", "gromacs"},
    {"lmp -in in -p 2x1", MELT "run 10\n", "`-p 2x1': expected one"},
    {"lmp -in in", MELT "dump e all atom 5 a.gz\nrun 10\n", "in:5: `dump e"},
    {"lmp -in in", MELT "dump e all dcd 5 a.dcd\nrun 10\n", "in:5: `dump e"},
};

START_TEST(a_line_gets_its_recipe_or_a_warning)
{
    put("in", lines[_i][1]);
    put("system/controlDict", lines[_i][1]);
    ck_assert(!symlink(SHIPPED_RECIPES "/../../tests/slurm/recipe_inputs", "real"));
    put("plumed.dat", lines[_i][1]);
    ck_assert_msg(!mkdir("run", 0700) && !open_line(lines[_i][0]), "%s", error.text);
    const char *warning = json_string_value(json_array_get(run.warnings, 0));
    if (run.is_declined && !run.use.recipe && strchr(lines[_i][2], ' '))
        HAS(warning, lines[_i][2]);
    else
        ck_assert_str_eq(run.is_declined  ? warning
                         : run.use.recipe ? run.use.name
                                          : "",
                         lines[_i][2]);
}
END_TEST

static const char *const formulas[][2] = {{"$(1+2*3^2-4/8)", "18.5"},
                                          {"$(-2^2) $(2^3^2)", "4 64"},
                                          {"$(7%4 == 3 && !0)", "1"},
                                          {"${n}0 $n '$n'", "60 6 '$n'"},
                                          {"$(floor(v_n/4))", "1"},
                                          {"$(v_n * temp)", "$(v_n*temp)"},
                                          {"$(1/0) ${m} $(1", "$(1/0) ${m} $(1"}};

START_TEST(only_a_constant_formula_has_a_known_value)
{
    json_t *variables = json_pack("{s:[s, s], s:[s, s]}", "n", "equal", "2*3", "m", "equal", "v_m");
    char *text = lammps_variables_substitute(variables, formulas[_i][0], &(bool){true});
    ck_assert_str_eq(text, formulas[_i][1]);
    free(text);
    json_decref(variables);
}
END_TEST

START_TEST(a_later_run_repeats_only_the_settings_that_hold)
{
    char note[100];
    put("part", "fix 2 all ave/time 1 $i 3$i c_a\nvariable l equal $(lx)\nrun 100\nunfix 2\n");
    put("in", "pair_style sw\n" MELT "variable e equal 2*elapsed\nvariable i loop 2\nlabel a\n"
              "if \"$i > 1\" then \"undump d\"\ninclude part\nnext i\njump SELF a\n");
    ck_assert(!open_line("lmp -in in"));
    next_line();
    const char *second = strstr(text_of("run/recipe/changed.in"), "halt 32 ");
    ck_assert(second && (second = strstr(second, "mark.")));
    int size =
        snprintf(note, sizeof note, "1%cr%c%llx.0.128", 0, 0, strtoull(second + 5, NULL, 16));
    ck_assert(!file_replace_unsynced("run/recipe/note", note, (size_t)size + 1, NULL, NULL));
    ck_assert_int_eq(recipe_run_end(&run, 0, 1, 60), END_STOPPED);
    next_line();
    const char *text = text_of("run/recipe/changed.in");
    ck_assert_ptr_eq(strstr(text, "read_restart \"r\"\n"), text);
    HAS(text, "halt 129 v_onward_arrival < 0\npair_style sw\nfix 1 all nve\nvariable e equal "
              "2*elaplong\n");
    HAS(text, "next i\nfix 2 all ave/time 1 2 32 c_a\ninclude \"run/recipe/line.");
    ck_assert(!strstr(text, "create_") && !strstr(text, "1 1 31") && !strstr(text, "$(lx)"));
}
END_TEST

START_TEST(a_dead_nodes_lock_stays_with_the_old_file)
{
    struct flock lock = {.l_type = F_WRLCK};
    ck_assert(!open_line("gmx mdrun -deffnm md"));
    next_line();
    put("md.log", "steps");
    put("md.cpt", "md_pullx.xvg");
    ck_assert(!fcntl(open("md.log", O_RDWR), F_OFD_SETLK, &lock));
    HAS(next_line(), "-cpi md.cpt -px md_pullx.xvg -pf md_pullf.xvg");
    ck_assert(!fcntl(open("md.log", O_RDWR), F_OFD_SETLK, &lock));
    ck_assert_str_eq(text_of("md.log"), "steps");
}
END_TEST

START_TEST(only_the_tasks_own_checkpoint_replaces_the_users)
{
    put("a [1].cpt", "old");
    texts_add(&line, "gmx");
    texts_add(&line, "mdrun");
    texts_add(&line, "-deffnm");
    texts_add(&line, "a [1]");
    ck_assert(!open_line("-cpi other.cpt -v"));
    ck_assert_str_eq(next_line(), "gmx mdrun -deffnm a [1] -cpi other.cpt -v");
    put("a 1.cpt", "of another line");
    ck_assert_str_eq(next_line(), "gmx mdrun -deffnm a [1] -cpi other.cpt -v");
    put("a [1].cpt", "new");
    ck_assert_int_eq(recipe_run_end(&run, 1, 0.5, 60), END_STOPPED);
    ck_assert_str_eq(next_line(), "gmx mdrun -deffnm a [1] -v -cpi a [1].cpt");
    ck_assert_uint_eq(json_array_size(run.warnings), 0);
    put("a [1].cpt", "newer");
    put("a [1].log", "Started mdrun\nRun time exceeded\n");
    ck_assert_int_eq(recipe_run_end(&run, 0, 0, 60), END_STOPPED);
    put("a [1].cpt", "of another run");
    next_line();
    HAS(json_string_value(json_array_get(run.warnings, 0)), "have changed since the stop");
    put("a [1].log", "Started mdrun\nRun time exceeded\nStarted mdrun\n");
    ck_assert_int_eq(recipe_run_end(&run, 0, 0, 60), END_FINISHED);
}
END_TEST

START_TEST(a_torn_restart_gives_way_to_the_one_before)
{
    put("in", "PROJECT w\nRUN_TYPE MD\nSTEPS 100\n");
    ck_assert(!open_line("cp2k.psmp -i in"));
    ck_assert_str_eq(next_line(), "cp2k.psmp -i in");
    put("w-1.restart.bak-1", " STEPS 100\n STEP_START_VAL 20\n &END FORCE_EVAL\n");
    put("w-1.restart", " STEPS 100\n STEP_START_VAL 40\n   &END FORCE_EVAL");
    put("w-1.ener", "# Step\n 19 0\n 20 0\n 21 0\n 22");
    ck_assert_str_eq(next_line(), "cp2k.psmp -i run/recipe/changed.in");
    HAS(text_of("run/recipe/changed.in"), " STEPS 80\n STEP_START_VAL 20\n");
    ck_assert_str_eq(text_of("w-1.ener"), "# Step\n 19 0\n 20 0\n");
    ck_assert(access("w-1.restart", F_OK) && !access("w-1.restart.torn", F_OK));
    put("w-1.restart", " STEPS 80\n STEP_START_VAL 21\n &END FORCE_EVAL\n");
    put("w-1.ener", " 20 0\n 21 0\n 22 0\n");
    ck_assert_int_eq(recipe_run_end(&run, 0, 2, 60), END_STOPPED);
    next_line();
    HAS(text_of("run/recipe/changed.in"), " STEPS 79\n");
    ck_assert_str_eq(text_of("w-1.ener"), " 20 0\n 21 0\n");
}
END_TEST

START_TEST(a_time_is_whole_only_on_all_ranks)
{
    put("system/controlDict", FOAM);
    put("processor0/0/U", "");
    put("processor1/0/U", "");
    ck_assert(!open_line("icoFoam -parallel"));
    ck_assert_str_eq(next_line(), "icoFoam -parallel -opt-switch stopAtWriteNowSignal=12");
    put("processor0/0/derived", "");
    next_line();
    ck_assert_str_eq(run.restart.path, "");
    const char *files[] = {"processor0/5e-05/U", "processor1/5e-05/U", "processor0/0.1/U",
                           "processor1/0.1/U",   "processor0/0.2/U",   "processor0/0.orig/U"};
    for (int i = 0; i < COUNT(files); i++)
        put(files[i], FOAM_END);
    next_line();
    ck_assert_str_eq(run.restart.step, "0.1");
    put("processor0/0.2/U", FOAM_END);
    put("processor1/0.2/U", FOAM_END);
    next_line();
    ck_assert_str_eq(run.restart.step, "0.2");
    put("processor0/0.3/U", FOAM_END);
    put("processor1/0.3/U", "cut");
    next_line();
    ck_assert_str_eq(run.restart.step, "0.2");
    ck_assert(access("processor0/0.3", F_OK) && !access("processor0/0/U", F_OK));
}
END_TEST

START_TEST(a_failure_brings_back_the_files_of_the_stop)
{
    put("in", "&control calculation='md', restart_mode='from_scratch', nstep=9 /\n");
    ck_assert(!open_line("pw.x -i in"));
    next_line();
    put("pwscf.wfc1", "stopped");
    put("pwscf.md", " 1\n 4 -1.5\n");
    ck_assert_int_eq(recipe_run_end(&run, 0, 2, 60), END_STOPPED);
    next_line();
    put("pwscf.wfc1", "torn");
    put("pwscf.md", " 1\n 7 -1.5\n");
    put("pwscf.save/later", "");
    ck_assert_int_eq(recipe_run_end(&run, 137, 0, 60), END_BROKEN);
    next_line();
    ck_assert_str_eq(text_of("pwscf.wfc1"), "stopped");
    ck_assert(access("pwscf.save/later", F_OK));
    ck_assert_str_eq(text_of("run/recipe/changed.in"),
                     "&control\n  nstep = 5,\n  restart_mode = 'restart', calculation='md',  /\n");
}
END_TEST

static const struct {
    const char *text;
    size_t kept;
} frames[] = {{"s 1\na\ns 2\nb\ns 3\nc\n", 12}, {"s 1\na\ns 2\nb\ns", 12}, {"s 3\na\n", 0},
              {"s 8\ns 9\ns 3\ns 4\n", 8},      {"no frame", 8},           {"s 2\nis 3\n", 9}};

START_TEST(the_frames_behind_the_step_are_cut)
{
    regex_t frame;
    ck_assert(!pattern_compile(&frame, "s ([0-9]+)\\n", false));
    ck_assert_uint_eq(output_cut_find(&frame, frames[_i].text, strlen(frames[_i].text), 2),
                      frames[_i].kept);
    regfree(&frame);
}
END_TEST

START_TEST(the_stop_begins_by_the_measured_time)
{
    struct stop_times times = {.guess_s = 600, .allocation_s = 86400};
    ck_assert_double_eq(recipe_stop_lead_s(&times), 612);
    times.longest_s = 4;
    ck_assert_double_eq(recipe_stop_lead_s(&times), 20);
    times.loses_all = true;
    ck_assert_double_eq(recipe_stop_lead_s(&times), 612);
    ck_assert_double_eq(recipe_stop_limit_s(&times, 612), 609);
    times = (struct stop_times){.guess_s = 600, .allocation_s = 100};
    ck_assert_double_eq(recipe_stop_lead_s(&times), 37);
}
END_TEST

static const struct {
    struct end_facts facts;
    enum recipe_end end;
} ends[] = {
    {{.status = 0}, END_FINISHED},
    {{.status = 0, .sign = SIGN_UNFINISHED}, END_BROKEN},
    {{.status = 0, .was_asked = true, .has_written = true}, END_STOPPED},
    {{.status = 0, .was_asked = true}, END_BROKEN},
    {{.status = 0, .was_asked = true, .sign = SIGN_FINISHED}, END_FINISHED},
    {{.status = 1, .is_stop_status = true, .has_written = true}, END_BROKEN},
    {{.status = 137, .was_asked = true, .has_written = true}, END_BROKEN},
    {{.status = -1, .was_asked = true, .has_written = true}, END_BROKEN},
    {{255, true, .has_own_limit = true, .has_written = true, .sign = SIGN_UNFINISHED}, END_STOPPED},
};

START_TEST(an_end_is_orderly_only_with_a_reason_and_a_restart)
{
    ck_assert_int_eq(recipe_stop_judge(&ends[_i].facts), ends[_i].end);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("recipe");
    TCase *cases = tcase_create("recipes");
    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, begin, end);
    tcase_add_loop_test(cases, a_wrong_recipe_gets_its_line_and_key, 0, COUNT(wrong));
    tcase_add_test(cases, a_recipe_from_windows_is_the_same);
    tcase_add_loop_test(cases, a_line_gets_its_recipe_or_a_warning, 0, COUNT(lines));
    tcase_add_loop_test(cases, only_a_constant_formula_has_a_known_value, 0, COUNT(formulas));
    tcase_add_test(cases, a_later_run_repeats_only_the_settings_that_hold);
    tcase_add_test(cases, a_dead_nodes_lock_stays_with_the_old_file);
    tcase_add_test(cases, only_the_tasks_own_checkpoint_replaces_the_users);
    tcase_add_test(cases, a_torn_restart_gives_way_to_the_one_before);
    tcase_add_test(cases, a_time_is_whole_only_on_all_ranks);
    tcase_add_test(cases, a_failure_brings_back_the_files_of_the_stop);
    tcase_add_loop_test(cases, the_frames_behind_the_step_are_cut, 0, COUNT(frames));
    tcase_add_test(cases, the_stop_begins_by_the_measured_time);
    tcase_add_loop_test(cases, an_end_is_orderly_only_with_a_reason_and_a_restart, 0, COUNT(ends));
    suite_add_tcase(suite, cases);
    return run_suite(suite);
}
