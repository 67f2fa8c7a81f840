! onward.f90 - the module onward: an MPI loop in Fortran that outlives its processes.
!
! Compile it with your program: mpifort onward.f90 heat.f90 $(pkg-config --libs onward)
!
! The functions are those of onward.h, which has the contract of each, with these differences:
! text is a character string; an array is given by c_loc(array), and so it needs the attribute
! target; its extents are shape(array), and a checkpoint shows them in reverse order, as HDF5 does
! for Fortran; subtasks are numbered from 0 here as well. onward_comm(role) is the team's communicator
! for `use mpi', and type(MPI_Comm)'s %mpi_val for `use mpi_f08'. What onward.h calls onward_ok is
! onward_goes_on here, since Fortran would take it for ONWARD_OK.
module onward
    use, intrinsic :: iso_c_binding
    implicit none
    private :: terminated

    enum, bind(c)
        enumerator :: ONWARD_DONE = 0, ONWARD_STEP = 1, ONWARD_FINISH = 2
        enumerator :: ONWARD_UNTIL_FINISH = 999999999
    end enum
    enum, bind(c)
        enumerator :: ONWARD_FLOAT = 1, ONWARD_DOUBLE, ONWARD_INT32, ONWARD_INT64, ONWARD_UINT64, ONWARD_BYTE
    end enum
    enum, bind(c)
        enumerator :: ONWARD_REPLICATED = 1, ONWARD_ATOMIC = 2
    end enum
    integer(c_int), parameter :: ONWARD_OK = 0, ONWARD_ERR_LOST = -5, ONWARD_ERR_GAVE_UP = -17

    type, bind(c) :: onward_role
        type(c_ptr) :: comm
        integer(c_int) :: rank, size
        integer(c_int32_t) :: first, count
        integer(c_int64_t) :: step, epoch
        logical(c_bool) :: changed
    end type

    interface
        type(c_ptr) function onward_options_create() bind(c)
            import c_ptr
        end function
        subroutine onward_options_destroy(options) bind(c)
            import c_ptr
            type(c_ptr), value :: options
        end subroutine
        integer(c_int) function onward_start(options, ow) bind(c)
            import c_int, c_ptr
            type(c_ptr), value :: options
            type(c_ptr), intent(out) :: ow
        end function
        logical(c_bool) function onward_is_controller(ow) bind(c)
            import c_bool, c_ptr
            type(c_ptr), value :: ow
        end function
        integer(c_int) function onward_next(ow, role) bind(c)
            import c_int, c_ptr, onward_role
            type(c_ptr), value :: ow
            type(onward_role), intent(inout) :: role
        end function
        logical(c_bool) function onward_goes_on(ow) bind(c, name="onward_ok")
            import c_bool, c_ptr
            type(c_ptr), value :: ow
        end function
        integer(c_int) function onward_sum_begin(ow, type, length) bind(c)
            import c_int, c_ptr, c_size_t
            type(c_ptr), value :: ow
            integer(c_int), value :: type
            integer(c_size_t), value :: length
        end function
        integer(c_int) function onward_sum_add(ow, subtask, contribution) bind(c)
            import c_int, c_int32_t, c_ptr
            type(c_ptr), value :: ow, contribution
            integer(c_int32_t), value :: subtask
        end function
        integer(c_int) function onward_sum_end(ow, total) bind(c)
            import c_int, c_ptr
            type(c_ptr), value :: ow, total
        end function
        integer(c_int) function onward_busy(ow, seconds) bind(c)
            import c_double, c_int, c_ptr
            type(c_ptr), value :: ow
            real(c_double), value :: seconds
        end function
        subroutine onward_mark_wait(ow, waits) bind(c)
            import c_bool, c_ptr
            type(c_ptr), value :: ow
            logical(c_bool), value :: waits
        end subroutine
        integer(c_int) function onward_discard(ow) bind(c)
            import c_int, c_ptr
            type(c_ptr), value :: ow
        end function
        ! Fortran cannot tell onward_finish from ONWARD_FINISH.
        integer(c_int) function onward_finish_task(ow) bind(c, name="onward_finish")
            import c_int, c_ptr
            type(c_ptr), value :: ow
        end function
        integer(c_int) function onward_close(ow) bind(c)
            import c_int, c_ptr
            type(c_ptr), value :: ow
        end function
        integer(c_int) function onward_exit_code(error) bind(c)
            import c_int
            integer(c_int), value :: error
        end function
        integer(c_int) function c_set(options, name, value) bind(c, name="onward_set")
            import c_char, c_int, c_ptr
            type(c_ptr), value :: options
            character(c_char), intent(in) :: name(*), value(*)
        end function
        integer(c_int) function c_protect(ow, name, data, type, ndims, dims, flags) bind(c, name="onward_protect")
            import c_char, c_int, c_int64_t, c_ptr
            type(c_ptr), value :: ow, data
            character(c_char), intent(in) :: name(*)
            integer(c_int), value :: type, ndims, flags
            integer(c_int64_t), intent(in) :: dims(*)
        end function
        type(c_ptr) function c_text(ow) bind(c, name="onward_text")
            import c_ptr
            type(c_ptr), value :: ow
        end function
        subroutine c_give_up(ow, code, text) bind(c, name="onward_give_up")
            import c_char, c_int, c_ptr
            type(c_ptr), value :: ow
            integer(c_int), value :: code
            character(c_char), intent(in) :: text(*)
        end subroutine
        subroutine c_fail(ow, text) bind(c, name="onward_fail")
            import c_char, c_ptr
            type(c_ptr), value :: ow
            character(c_char), intent(in) :: text(*)
        end subroutine
        integer(c_int) function c_metric(ow, name, value) bind(c, name="onward_metric")
            import c_char, c_double, c_int, c_ptr
            type(c_ptr), value :: ow
            character(c_char), intent(in) :: name(*)
            real(c_double), value :: value
        end function
        integer(c_int) function c_comm(comm) bind(c, name="MPI_Comm_c2f")
            import c_int, c_ptr
            type(c_ptr), value :: comm
        end function
    end interface

contains

    function terminated(text) result(bytes)
        character(*), intent(in) :: text
        character(c_char) :: bytes(len_trim(text) + 1)
        integer :: i
        bytes = [(text(i:i), i = 1, len_trim(text)), c_null_char]
    end function

    integer(c_int) function onward_set(options, name, value)
        type(c_ptr), intent(in) :: options
        character(*), intent(in) :: name, value
        onward_set = c_set(options, terminated(name), terminated(value))
    end function

    integer(c_int) function onward_protect(ow, name, data, type, extents, flags)
        type(c_ptr), intent(in) :: ow, data
        character(*), intent(in) :: name
        integer(c_int), intent(in) :: type, extents(:), flags
        onward_protect = c_protect(ow, terminated(name), data, type, size(extents), &
                                   int(extents(size(extents):1:-1), c_int64_t), flags)
    end function

    integer(c_int) function onward_metric(ow, name, value)
        type(c_ptr), intent(in) :: ow
        character(*), intent(in) :: name
        real(c_double), intent(in) :: value
        onward_metric = c_metric(ow, terminated(name), value)
    end function

    subroutine onward_give_up(ow, code, text)
        type(c_ptr), intent(in) :: ow
        integer(c_int), intent(in) :: code
        character(*), intent(in) :: text
        call c_give_up(ow, code, terminated(text))
    end subroutine

    subroutine onward_fail(ow, text)
        type(c_ptr), intent(in) :: ow
        character(*), intent(in) :: text
        call c_fail(ow, terminated(text))
    end subroutine

    !> Why the last call failed; c_null_ptr in place of ow: the last onward_start.
    function onward_text(ow) result(text)
        type(c_ptr), intent(in) :: ow
        character(:), allocatable :: text
        character(c_char), pointer :: bytes(:)
        integer :: length, i
        call c_f_pointer(c_text(ow), bytes, [4096])
        length = 0
        do while (bytes(length + 1) /= c_null_char)
            length = length + 1
        end do
        allocate (character(length) :: text)
        do i = 1, length
            text(i:i) = bytes(i)
        end do
    end function

    integer function onward_comm(role)
        type(onward_role), intent(in) :: role
        onward_comm = c_comm(role%comm)
    end function

end module
