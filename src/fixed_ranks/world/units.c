/* units.c - see units.h. */
#include "fixed_ranks/world/units.h"

#include <unistd.h>

#include "onward_world.h"
#include "preload/files/follow.h"

/* The addresses are NULL unless the program has gfortran's library. */
extern void _gfortran_flush_i4(const int *unit) __attribute__((weak));
extern int _gfortran_fnum_i4(const int *unit) __attribute__((weak));
extern void _gfortran_ftell_i8_sub(const int *unit, int64_t *offset) __attribute__((weak));
extern void _gfortran_fseek_sub(const int *unit, const int64_t *offset, const int *whence,
                                int *status) __attribute__((weak));

enum { MOST_UNITS = 1024, SEARCHED_UNITS = 1000, NO_UNIT = -1, OUTPUT_UNIT = 6 };

struct unit {
    int fd, number;
    ino_t inode;
    int64_t position; /* of the descriptor */
};

struct units {
    struct unit at[MOST_UNITS];
    int count;
};

static struct units listed, arrived;
static int (*module_find)(int fd);
static void (*module_move)(int unit, int64_t offset);

void onward_world_set_units(int (*find)(int fd), void (*move)(int unit, int64_t offset))
{
    module_find = find;
    module_move = move;
}

/* gfortran knows a file by the inode at its opening, which a unit that has arrived no longer has.
 * Without the module only positive units can be tried: a negative one may crash the library. */
static int number_of(int fd, ino_t inode)
{
    int number = module_find ? module_find(fd) : NO_UNIT;
    for (int i = 0; number == NO_UNIT && i < arrived.count; i++)
        if (arrived.at[i].fd == fd && arrived.at[i].inode == inode)
            number = arrived.at[i].number;
    for (int unit = 0; !module_find && number == NO_UNIT && unit < SEARCHED_UNITS; unit++)
        if (_gfortran_fnum_i4(&unit) == fd)
            number = unit;
    return number != NO_UNIT && _gfortran_fnum_i4(&number) == fd ? number : NO_UNIT;
}

static void name_units(void)
{
    for (int fd = 0; module_find && fd < follow_descriptor_end(); fd++)
        if (follow_may_know(fd) && module_find(fd) != NO_UNIT)
            follow_warn(fd,
                        "stays open in a Fortran library other than the shared libgfortran, so "
                        "a restart may write to a wrong position in it",
                        true);
}

void units_flush_output(void)
{
    if (_gfortran_flush_i4)
        _gfortran_flush_i4(&(int){OUTPUT_UNIT});
}

void units_flush(void)
{
    struct stat status;
    listed.count = 0;
    if (_gfortran_flush_i4)
        _gfortran_flush_i4(NULL); /* This leaves out the units of NEWUNIT. */
    if (!_gfortran_flush_i4 || !_gfortran_fnum_i4 || !_gfortran_ftell_i8_sub ||
        !_gfortran_fseek_sub) {
        name_units();
        return;
    }
    for (int fd = 0; fd < follow_descriptor_end() && listed.count < MOST_UNITS; fd++) {
        int number =
            follow_may_know(fd) && fstat(fd, &status) == 0 ? number_of(fd, status.st_ino) : NO_UNIT;
        if (number == NO_UNIT)
            continue;
        _gfortran_flush_i4(&number);
        listed.at[listed.count++] =
            (struct unit){fd, number, status.st_ino, lseek(fd, 0, SEEK_CUR)};
    }
}

void units_show_positions(void)
{
    for (const struct unit *unit = listed.at; unit < listed.at + listed.count; unit++) {
        int64_t offset = -1;
        _gfortran_ftell_i8_sub(&unit->number, &offset);
        if (offset >= 0)
            lseek(unit->fd, offset, SEEK_SET);
    }
}

void units_put_back(void)
{
    for (const struct unit *unit = listed.at; unit < listed.at + listed.count; unit++)
        lseek(unit->fd, unit->position, SEEK_SET);
}

void units_arrive(void)
{
    for (struct unit *unit = listed.at; unit < listed.at + listed.count; unit++) {
        int whence = SEEK_SET, result;
        struct stat status;
        int64_t offset = lseek(unit->fd, 0, SEEK_CUR);
        if (offset < 0 || fstat(unit->fd, &status) != 0)
            continue;
        unit->inode = status.st_ino;
        files_lock();
        bool is_changed = follow_is_changed(unit->fd);
        files_unlock();
        if (!is_changed || lseek(unit->fd, unit->position, SEEK_SET) < 0)
            continue; /* The unit only reads, and its buffer is ahead of it. */
        _gfortran_fseek_sub(&unit->number, &offset, &whence, &result);
        if (module_move)
            module_move(unit->number, offset);
    }
    arrived = listed;
}
