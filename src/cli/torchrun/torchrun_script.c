/* torchrun_script.c - see torchrun_script.h. */
#include "cli/torchrun/torchrun_script.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"
#include "base/process/captured_command.h"
#include "cli/base/options.h"
#include "host/keeper/facts.h"
#include "launch/programs/find.h"

static const double import_limit_s = 300;

/* Returns the first line of a file, or "". The text is valid until the next call. */
static const char *first_line(const char *path)
{
    static char line[PATH_MAX];
    FILE *file = fopen(path, "re");
    if (!file || !fgets(line, sizeof line, file))
        *line = '\0';
    if (file)
        fclose(file);
    line[strcspn(line, "\n")] = '\0';
    return line;
}

/* torchrun takes $PYTHON_EXEC, or else the Python that it is installed for. */
char *torchrun_find_python(void)
{
    static char python[PATH_MAX];
    char torchrun[PATH_MAX];
    struct error error;
    const char *chosen = getenv("PYTHON_EXEC");
    if (chosen && *chosen && find_program(chosen, python, sizeof python, &error) != ONWARD_OK)
        torchrun_refuse("$PYTHON_EXEC: %s", error.text);
    if (chosen && *chosen)
        return python;
    bool is_installed = find_program("torchrun", torchrun, sizeof torchrun, NULL) == ONWARD_OK;
    const char *line = is_installed ? first_line(torchrun) : "";
    bool has_python = begins_with(line, "#!/") && begins_with(strrchr(line, '/'), "/python");
    const char *const names[] = {has_python ? line + 2 : "python3", "python3", "python"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (find_program(names[i], python, sizeof python, NULL) == ONWARD_OK)
            return python;
    torchrun_refuse("expected python3 in a directory of PATH, or a Python in $PYTHON_EXEC");
}

bool torchrun_is_script(const char *word)
{
    char path[PATH_MAX];
    return ends_with(word, ".py") && (find_program(word, path, sizeof path, NULL) != ONWARD_OK ||
                                      !begins_with(first_line(path), "#!"));
}

/* torchrun would fail on `python3 train.py', or on a compiled program. Both can only mean one
 * thing. */
static bool is_program(const char *word)
{
    char path[PATH_MAX];
    return find_program(word, path, sizeof path, NULL) == ONWARD_OK &&
           (access(word, F_OK) != 0 || begins_with(first_line(path), "\177ELF") ||
            (begins_with(first_line(path), "#!") && ends_with(first_line(path), "sh")));
}

uint32_t torchrun_python_words(const struct torchrun_options *options, const char *first,
                               char *words[TORCHRUN_PYTHON_WORDS])
{
    char path[PATH_MAX];
    struct error error;
    bool is_path = options->values[TORCHRUN_RUN_PATH] != NULL;
    bool is_module = options->values[TORCHRUN_MODULE] && !is_path;
    bool is_direct = options->values[TORCHRUN_NO_PYTHON] && !is_path;
    if (is_module && is_direct)
        torchrun_refuse("--no-python with --module: expected one of them");
    if (is_direct && find_program(first, path, sizeof path, &error) != ONWARD_OK)
        options_refuse("%s", error.text);
    if (is_direct || (!is_module && is_program(first)))
        return 0;
    if (!is_module && access(first, R_OK) != 0)
        torchrun_refuse("%s: %m: expected a script of Python, or a module behind -m", first);
    words[0] = torchrun_find_python();
    words[1] = (char *)"-u";
    words[2] = (char *)"-m";
    return is_module ? 3 : 2;
}

static bool names_python(const char *path)
{
    const char *slash = strrchr(path, '/');
    return begins_with(slash ? slash + 1 : path, "python") && !strchr(path, ' ');
}

uint32_t torchrun_unwrap(char *const *command, char *words[TORCHRUN_PYTHON_WORDS], uint32_t *taken)
{
    static char program[PATH_MAX], python[PATH_MAX];
    static const char by_env[] = "#!/usr/bin/env ";
    *taken = 0;
    if (find_program(command[0], program, sizeof program, NULL) != ONWARD_OK)
        return 0;
    words[0] = program;
    words[1] = (char *)"-u";
    if (names_python(program)) {
        uint32_t at = 1 + (command[1] && !strcmp(command[1], "-u"));
        *taken = command[at] && (command[at][0] != '-' || !strcmp(command[at], "-m")) ? at : 0;
        return *taken ? 2 : 0;
    }
    const char *line = first_line(program);
    const char *name = line + (begins_with(line, by_env) ? strlen(by_env)
                               : begins_with(line, "#!") ? 2
                                                         : strlen(line));
    if (!names_python(name) || find_program(name, python, sizeof python, NULL) != ONWARD_OK)
        return 0;
    words[0] = python;
    words[2] = program;
    *taken = 1;
    return 3;
}

/* Only PyTorch knows which devices it can use. Releases before 2.6 have no torch.accelerator. */
static uint32_t count_devices(const char *kind)
{
    static const char code[] =
        "import importlib.util, sys\n"
        "if sys.argv[1] == 'auto' and not importlib.util.find_spec('torch'): sys.exit(print(0))\n"
        "import torch\n"
        "name = {'auto': 'accelerator', 'gpu': 'cuda'}.get(sys.argv[1], sys.argv[1])\n"
        "devices = getattr(torch, name, torch.cuda)\n"
        "print(devices.device_count() if devices.is_available() else 0)\n";
    static struct captured_result result;
    struct error error;
    char *const command[] = {torchrun_find_python(), (char *)"-c", (char *)code, (char *)kind,
                             NULL};
    if (captured_run(command, import_limit_s, &result, &error) != ONWARD_OK)
        torchrun_refuse("--nproc-per-node %s: %s", kind, error.text);
    if (result.exit_status != 0)
        torchrun_refuse("--nproc-per-node %s: %s did not count the devices: %s", kind, command[0],
                        result.timed_out ? "no answer in time" : result.error_line);
    return (uint32_t)strtoul(result.output, NULL, 10);
}

uint32_t torchrun_count_ranks(const char *text, uint32_t most)
{
    static const char *const kinds[] = {"auto", "cpu", "gpu", "xpu", NULL};
    if (!is_one_of(text, kinds))
        return (uint32_t)options_number("--nproc-per-node", text, 1, most);
    uint32_t count = strcmp(text, "cpu") != 0 ? count_devices(text) : 0;
    if (count == 0 && ends_with(text, "pu") && *text != 'c')
        torchrun_refuse("--nproc-per-node %s: PyTorch finds no such device here", text);
    count = count ? count : facts_core_count();
    if (count > most)
        torchrun_refuse("--nproc-per-node %s: gives %u ranks: expected at most %u", text, count,
                        most);
    return count;
}
