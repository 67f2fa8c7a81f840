! onward_scalapack.f90 - the module onward_scalapack: ScaLAPACK in a loop of the module onward.
!
! Compile both with your program:
!     mpifort onward.f90 onward_scalapack.f90 solve.f90 $(pkg-config --libs onward-scalapack)
!
! The procedures are those of onward_scalapack.h, which has the contract of each, with these differences:
! a name is a character string; a matrix needs the attribute target; `work' and `shape' are ordinary
! subroutines without a context, best those of a module. c_f_pointer(part%data, a, [part%rows, part%columns])
! gives a worker's part as an array. A loss leaves `work' by a jump, so keep allocatable arrays outside of it.
module onward_scalapack
    use onward
    implicit none
    private :: chosen_shape, running_work

    type, bind(c) :: onward_grid
        integer(c_int) :: context, rows, columns, row, column
    end type
    type, bind(c) :: onward_matrix
        integer(c_int) :: rows = 0, columns = 0, block = 0, array = -1
    end type
    type, bind(c) :: onward_local_matrix
        type(c_ptr) :: data
        integer(c_int) :: rows, columns, descriptor(9)
    end type

    abstract interface
        subroutine onward_grid_work(grid)
            import onward_grid
            type(onward_grid), intent(in) :: grid
        end subroutine
        subroutine onward_grid_shape(workers, rows, columns)
            integer, intent(in) :: workers
            integer, intent(out) :: rows, columns
        end subroutine
    end interface
    procedure(onward_grid_work), pointer :: running_work => null()
    procedure(onward_grid_shape), pointer :: chosen_shape => null()

    interface
        type(onward_local_matrix) function onward_matrix_part(ow, matrix, grid) bind(c)
            import c_ptr, onward_grid, onward_local_matrix, onward_matrix
            type(c_ptr), value :: ow
            type(onward_matrix), intent(in) :: matrix
            type(onward_grid), intent(in) :: grid
        end function
        integer(c_int) function onward_c_protect_matrix(ow, name, type, matrix) bind(c, name="onward_matrix_protect")
            import c_char, c_int, c_ptr
            type(c_ptr), value :: ow, matrix
            character(c_char), intent(in) :: name(*)
            integer(c_int), value :: type
        end function
        integer(c_int) function onward_c_read_only(ow, name, type, matrix) bind(c, name="onward_matrix_read_only")
            import c_char, c_int, c_ptr
            type(c_ptr), value :: ow, matrix
            character(c_char), intent(in) :: name(*)
            integer(c_int), value :: type
        end function
        integer(c_int) function onward_c_choose(ow, shape, context) bind(c, name="onward_grid_choose")
            import c_funptr, c_int, c_ptr
            type(c_ptr), value :: ow, context
            type(c_funptr), value :: shape
        end function
        integer(c_int) function onward_c_run(ow, role, work, context) bind(c, name="onward_grid_run")
            import c_funptr, c_int, c_ptr, onward_role
            type(c_ptr), value :: ow, context
            type(onward_role), intent(in) :: role
            type(c_funptr), value :: work
        end function
    end interface

contains

    integer(c_int) function onward_matrix_protect(ow, name, type, matrix)
        type(c_ptr), intent(in) :: ow
        character(*), intent(in) :: name
        integer(c_int), intent(in) :: type
        type(onward_matrix), intent(inout), target :: matrix
        onward_matrix_protect = onward_c_protect_matrix(ow, trim(name)//c_null_char, type, c_loc(matrix))
    end function

    integer(c_int) function onward_matrix_read_only(ow, name, type, matrix)
        type(c_ptr), intent(in) :: ow
        character(*), intent(in) :: name
        integer(c_int), intent(in) :: type
        type(onward_matrix), intent(inout), target :: matrix
        onward_matrix_read_only = onward_c_read_only(ow, trim(name)//c_null_char, type, c_loc(matrix))
    end function

    subroutine onward_call_shape(context, workers, rows, columns) bind(c)
        type(c_ptr), value :: context
        integer(c_int), value :: workers
        integer(c_int), intent(out) :: rows, columns
        call chosen_shape(workers, rows, columns)
    end subroutine

    integer(c_int) function onward_grid_choose(ow, shape)
        type(c_ptr), intent(in) :: ow
        procedure(onward_grid_shape) :: shape
        chosen_shape => shape
        onward_grid_choose = onward_c_choose(ow, c_funloc(onward_call_shape), c_null_ptr)
    end function

    subroutine onward_call_work(context, grid) bind(c)
        type(c_ptr), value :: context
        type(onward_grid), intent(in) :: grid
        call running_work(grid)
    end subroutine

    integer(c_int) function onward_grid_run(ow, role, work)
        type(c_ptr), intent(in) :: ow
        type(onward_role), intent(in) :: role
        procedure(onward_grid_work) :: work
        running_work => work
        onward_grid_run = onward_c_run(ow, role, c_funloc(onward_call_work), c_null_ptr)
    end function

end module
