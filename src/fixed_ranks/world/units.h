/* units.h - the positions of gfortran's units.
 *
 * gfortran moves a descriptor only when it next reads or writes, and only if it believes that the
 * descriptor stands elsewhere. So a note needs the unit's position, and a restore has to move the
 * unit and leave the descriptor. */
#ifndef WORLD_UNITS_H
#define WORLD_UNITS_H

/* Flushes the units, and lists those of followed files for the calls below. */
void units_flush(void);
/* Flushes only the unit of the standard output. */
void units_flush_output(void);

/* Around a note: sets the descriptors to their units' positions, and back. */
void units_show_positions(void);
void units_put_back(void);

/* After onward_files_arrive: moves each unit to where its descriptor now stands. */
void units_arrive(void);

#endif
