/* renamer.c - stands in for a code that renames its restart into place, and appends to `rows`.
 * It kills itself once in each step N for which the folder cues/die.N exists. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

int main(void)
{
    char cue[32];
    int step = 0;
    FILE *state = fopen("state", "r"), *rows = fopen("rows", "a");
    if (!rows || (state && (fscanf(state, "%d", &step) != 1 || fclose(state) != 0)))
        _exit(1);
    while (++step <= 10) {
        fprintf(rows, "%d\n", step);
        snprintf(cue, sizeof cue, "cues/die.%d", step);
        /* onward would put back a cue that the C library has removed. */
        if (syscall(SYS_unlinkat, AT_FDCWD, cue, AT_REMOVEDIR) == 0 && fflush(rows) == 0)
            raise(SIGKILL);
        if (step % 4 == 0 && (!(state = fopen("new", "w")) || fprintf(state, "%d\n", step) < 0 ||
                              fclose(state) != 0 || rename("new", "state") != 0))
            _exit(1);
    }
    return fclose(rows);
}
