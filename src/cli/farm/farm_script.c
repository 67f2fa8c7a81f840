/* farm_script.c - see farm_script.h. */
#include "cli/farm/farm_script.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/say.h"

enum { EXAMINED_BYTES = 65536 };

static bool may_have_values(void)
{
    struct stat status;
    return fstat(STDIN_FILENO, &status) == 0 &&
           (S_ISFIFO(status.st_mode) || (S_ISREG(status.st_mode) && status.st_size > 0));
}

/* Whether a #! line names an interpreter other than a shell, whose name would end in "sh". */
static bool has_other_interpreter(const char *text)
{
    if (strncmp(text, "#!", 2) != 0)
        return false;
    for (const char *at = text; *at && *at != '\n'; at++)
        if (!strncmp(at, "sh", 2) && strchr(" \t\r\n", at[2]))
            return false;
    return true;
}

static bool is_argument(const char *at)
{
    if (*at != '$')
        return false;
    char name = at[1] == '{' ? at[2] : at[1];
    return name == '1' || name == '@' || name == '*';
}

/* Whether shell code expands $1, $@ or $*. In single quotes these belong to awk and the like. */
static bool uses_arguments(const char *text)
{
    char quote = '\0';
    for (const char *at = text; *at; at++) {
        if (*at == '\n' || *at == quote)
            quote = '\0';
        else if (!quote && *at == '#' && (at == text || strchr(" \t\n", at[-1])))
            at += strcspn(at, "\n") - 1;
        else if (!quote && (*at == '\'' || *at == '"'))
            quote = *at;
        else if (quote != '\'' && *at == '\\' && at[1])
            at++;
        else if (quote != '\'' && is_argument(at))
            return true;
    }
    return false;
}

bool farm_script_is_program(const char *path)
{
    char text[EXAMINED_BYTES];
    FILE *file = fopen(path, "re");
    if (!file)
        return false; /* the reader of lists reports the error */
    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    fclose(file);
    if (!strncmp(text, "\177ELF", 4) || has_other_interpreter(text))
        return true;
    if (!may_have_values())
        return false;
    if (uses_arguments(text))
        return true;
    say("warning: each line of %s is a command, and standard input is not read; `%s {}' runs the "
        "file once for each value",
        path, path);
    return false;
}
