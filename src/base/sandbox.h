/* sandbox.h - the folder in which a drill runs a program, so that no file of the user's changes.
 *
 *     SANDBOX/inside/PATH     a copy of the working directory, which the drill makes
 *     SANDBOX/outside/PATH    what the program writes anywhere else; src/preload/files leads it
 * here */
#ifndef BASE_SANDBOX_H
#define BASE_SANDBOX_H

#define SANDBOX_VARIABLE "ONWARD_SANDBOX"
/* The run directory of a program that re-ranks. Its Python then begins to follow its files. */
#define SANDBOX_RUN_VARIABLE "ONWARD_SANDBOX_RUN"
#define SANDBOX_INSIDE "/inside"
#define SANDBOX_OUTSIDE "/outside"

#endif
