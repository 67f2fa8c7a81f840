! onward_world.f90 - the module onward_world: onward_world.h for Fortran, with any of MPI's bindings.
!
!     do while (step < steps)
!         do while (onward_state())
!             call onward_keep("step", step)
!             call onward_keep("field", field)
!         end do
!         ...
!
! Compile it with your program: mpifort onward_world.f90 main.f90 $(pkg-config --libs onward-world)
!
! onward_keep takes a scalar or an array. Allocate an array anew if onward_loads() and its size has
! changed. onward_keep_bytes takes other types without pointers, and their size in bytes.
! The main loop must be a do while, because Fortran lets nobody change the counter of a do.
module onward_world
    use, intrinsic :: iso_c_binding
    use, intrinsic :: iso_fortran_env, only: output_unit
    implicit none
    private
    public :: onward_state, onward_loads, onward_keep, onward_keep_bytes

    interface
        logical(c_bool) function onward_world_state(place) bind(c)
            import c_bool, c_int
            integer(c_int), value :: place
        end function
        logical(c_bool) function onward_loads() bind(c, name="onward_world_loads")
            import c_bool
        end function
        subroutine onward_world_set_units(find, move) bind(c)
            import c_funptr
            type(c_funptr), value :: find, move
        end subroutine
        subroutine onward_world_keep_numbers(name, data, size, width) bind(c)
            import c_char, c_ptr, c_size_t, c_int
            character(kind=c_char), intent(in) :: name(*)
            type(c_ptr), value :: data
            integer(c_size_t), value :: size
            integer(c_int), value :: width
        end subroutine
    end interface

    interface onward_keep
        module procedure keep_int8, keep_int32, keep_int64, keep_float, keep_double
        module procedure keep_float_complex, keep_double_complex, keep_logical
    end interface

contains

    logical function onward_state()
        call onward_world_set_units(c_funloc(find_unit), c_funloc(move_unit))
        onward_state = onward_world_state(0_c_int)
        if (onward_state) flush (output_unit) ! A restart does not print the earlier steps again.
    end function

    ! The unit is flushed here too, since the library can do that only for a shared libgfortran.
    integer(c_int) function find_unit(descriptor) bind(c, name="onward_fortran_find_unit")
        integer(c_int), value :: descriptor
        character(32) :: path
        integer :: unit, status
        write (path, "(a, i0)") "/proc/self/fd/", descriptor
        inquire (file=path, number=unit, iostat=status)
        find_unit = int(merge(unit, -1, status == 0), c_int)
        if (find_unit /= -1) flush (unit, iostat=status)
    end function

    ! A stream counts its position a second time.
    subroutine move_unit(unit, offset) bind(c, name="onward_fortran_move_unit")
        integer(c_int), value :: unit
        integer(c_int64_t), value :: offset
        character(16) :: access, form
        inquire (unit=unit, access=access, form=form)
        if (access == "STREAM" .and. form == "FORMATTED") then
            write (unit, "()", advance="no", pos=offset + 1)
        else if (access == "STREAM") then
            write (unit, pos=offset + 1)
        end if
    end subroutine

    subroutine onward_keep_bytes(name, data, bytes)
        character(*), intent(in) :: name
        type(*), intent(inout), contiguous :: data(..)
        integer(c_size_t), intent(in) :: bytes
        call keep_numbers(name, data, bytes, 0_c_int)
    end subroutine

    subroutine keep_numbers(name, data, bytes, width)
        character(*), intent(in) :: name
        type(*), intent(inout), target, contiguous :: data(..)
        integer(c_size_t), intent(in) :: bytes
        integer(c_int), intent(in) :: width
        call onward_world_keep_numbers(trim(name)//c_null_char, c_loc(data), bytes, width)
    end subroutine

    subroutine keep_int8(name, data)
        character(*), intent(in) :: name
        integer(c_int8_t), intent(inout), contiguous :: data(..)
        call onward_keep_bytes(name, data, size(data, kind=c_size_t)*(storage_size(data)/8))
    end subroutine

    subroutine keep_int32(name, data)
        character(*), intent(in) :: name
        integer(c_int32_t), intent(inout), contiguous :: data(..)
        call onward_keep_bytes(name, data, size(data, kind=c_size_t)*(storage_size(data)/8))
    end subroutine

    subroutine keep_int64(name, data)
        character(*), intent(in) :: name
        integer(c_int64_t), intent(inout), contiguous :: data(..)
        call onward_keep_bytes(name, data, size(data, kind=c_size_t)*(storage_size(data)/8))
    end subroutine

    subroutine keep_float(name, data)
        character(*), intent(in) :: name
        real(c_float), intent(inout), contiguous :: data(..)
        call keep_numbers(name, data, size(data, kind=c_size_t)*(storage_size(data)/8), 4_c_int)
    end subroutine

    subroutine keep_double(name, data)
        character(*), intent(in) :: name
        real(c_double), intent(inout), contiguous :: data(..)
        call keep_numbers(name, data, size(data, kind=c_size_t)*(storage_size(data)/8), 8_c_int)
    end subroutine

    subroutine keep_float_complex(name, data)
        character(*), intent(in) :: name
        complex(c_float), intent(inout), contiguous :: data(..)
        call keep_numbers(name, data, size(data, kind=c_size_t)*(storage_size(data)/8), 4_c_int)
    end subroutine

    subroutine keep_double_complex(name, data)
        character(*), intent(in) :: name
        complex(c_double), intent(inout), contiguous :: data(..)
        call keep_numbers(name, data, size(data, kind=c_size_t)*(storage_size(data)/8), 8_c_int)
    end subroutine

    subroutine keep_logical(name, data)
        character(*), intent(in) :: name
        logical, intent(inout), contiguous :: data(..)
        call onward_keep_bytes(name, data, size(data, kind=c_size_t)*(storage_size(data)/8))
    end subroutine
end module
