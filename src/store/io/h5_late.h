/* h5_late.h - loads HDF5 when the first of its functions is called.
 *
 * HDF5 brings forty other libraries, which take 10 ms per process to load. Most verbs, and the
 * members that only run commands, have no use for HDF5. So each name below stands for a look-up in
 * the library. A name that is missing here links a program to HDF5 again, which
 * scripts/check-exports finds. */
#ifndef STORE_H5_LATE_H
#define STORE_H5_LATE_H

#include <hdf5.h>
#if H5_VERSION_GE(1, 13, 0)
#include <H5FDdevelop.h> /* file drivers, which were in hdf5.h before */
#endif
#include <stdint.h>

#include "config.h"

#ifdef HDF5_SONAME /* without this macro, HDF5 is linked as usual */

/* Returns the address of an HDF5 function or variable. If the library is missing, the process exits
 * with a message, as it would with normal linking. */
uintptr_t h5_late(const char *name);

#define H5_LATE(name) (*(__typeof__(&(name)))h5_late(#name))

#define H5Acreate2 H5_LATE(H5Acreate2)
#define H5Aexists H5_LATE(H5Aexists)
#define H5Aget_space H5_LATE(H5Aget_space)
#define H5Aget_type H5_LATE(H5Aget_type)
#define H5Aiterate2 H5_LATE(H5Aiterate2)
#define H5Aopen H5_LATE(H5Aopen)
#define H5Aread H5_LATE(H5Aread)
#define H5Awrite H5_LATE(H5Awrite)
#define H5Dcreate2 H5_LATE(H5Dcreate2)
#define H5Dget_create_plist H5_LATE(H5Dget_create_plist)
#define H5Dget_offset H5_LATE(H5Dget_offset)
#define H5Dget_space H5_LATE(H5Dget_space)
#define H5Dget_storage_size H5_LATE(H5Dget_storage_size)
#define H5Dget_type H5_LATE(H5Dget_type)
#define H5Dopen2 H5_LATE(H5Dopen2)
#define H5Dread H5_LATE(H5Dread)
#define H5Dvlen_reclaim H5_LATE(H5Dvlen_reclaim)
#define H5Dwrite H5_LATE(H5Dwrite)
#define H5E_BADRANGE_g H5_LATE(H5E_BADRANGE_g)
#define H5E_CANTOPENFILE_g H5_LATE(H5E_CANTOPENFILE_g)
#define H5E_ERR_CLS_g H5_LATE(H5E_ERR_CLS_g)
#define H5E_FILE_g H5_LATE(H5E_FILE_g)
#define H5E_IO_g H5_LATE(H5E_IO_g)
#define H5E_READERROR_g H5_LATE(H5E_READERROR_g)
#define H5E_RESOURCE_g H5_LATE(H5E_RESOURCE_g)
#define H5E_VFL_g H5_LATE(H5E_VFL_g)
#define H5Eclear2 H5_LATE(H5Eclear2)
#define H5Eget_auto2 H5_LATE(H5Eget_auto2)
#define H5Eget_current_stack H5_LATE(H5Eget_current_stack)
#define H5Eget_num H5_LATE(H5Eget_num)
#define H5Epush2 H5_LATE(H5Epush2)
#define H5Eset_auto2 H5_LATE(H5Eset_auto2)
#define H5Eset_current_stack H5_LATE(H5Eset_current_stack)
#define H5Ewalk2 H5_LATE(H5Ewalk2)
#define H5FDregister H5_LATE(H5FDregister)
#define H5Fclose H5_LATE(H5Fclose)
#define H5Fcreate H5_LATE(H5Fcreate)
#define H5Fopen H5_LATE(H5Fopen)
#define H5Gcreate2 H5_LATE(H5Gcreate2)
#define H5Gget_info_by_name H5_LATE(H5Gget_info_by_name)
#define H5Gopen2 H5_LATE(H5Gopen2)
#define H5Idec_ref H5_LATE(H5Idec_ref)
#define H5Lexists H5_LATE(H5Lexists)
#define H5Lget_name_by_idx H5_LATE(H5Lget_name_by_idx)
#define H5Oexists_by_name H5_LATE(H5Oexists_by_name)
#define H5P_CLS_DATASET_CREATE_ID_g H5_LATE(H5P_CLS_DATASET_CREATE_ID_g)
#define H5P_CLS_FILE_ACCESS_ID_g H5_LATE(H5P_CLS_FILE_ACCESS_ID_g)
#define H5P_CLS_FILE_CREATE_ID_g H5_LATE(H5P_CLS_FILE_CREATE_ID_g)
#define H5P_CLS_GROUP_CREATE_ID_g H5_LATE(H5P_CLS_GROUP_CREATE_ID_g)
#define H5P_CLS_LINK_CREATE_ID_g H5_LATE(H5P_CLS_LINK_CREATE_ID_g)
#define H5Pcreate H5_LATE(H5Pcreate)
#define H5Pfill_value_defined H5_LATE(H5Pfill_value_defined)
#define H5Pget_chunk H5_LATE(H5Pget_chunk)
#define H5Pget_driver_info H5_LATE(H5Pget_driver_info)
#define H5Pget_fill_value H5_LATE(H5Pget_fill_value)
#define H5Pget_layout H5_LATE(H5Pget_layout)
#define H5Pget_userblock H5_LATE(H5Pget_userblock)
#define H5Pset_alignment H5_LATE(H5Pset_alignment)
#define H5Pset_alloc_time H5_LATE(H5Pset_alloc_time)
#define H5Pset_char_encoding H5_LATE(H5Pset_char_encoding)
#define H5Pset_driver H5_LATE(H5Pset_driver)
#define H5Pset_file_locking H5_LATE(H5Pset_file_locking)
#define H5Pset_fill_time H5_LATE(H5Pset_fill_time)
#define H5Pset_fill_value H5_LATE(H5Pset_fill_value)
#define H5Pset_layout H5_LATE(H5Pset_layout)
#define H5Pset_libver_bounds H5_LATE(H5Pset_libver_bounds)
#define H5Pset_obj_track_times H5_LATE(H5Pset_obj_track_times)
#define H5Pset_sieve_buf_size H5_LATE(H5Pset_sieve_buf_size)
#define H5Pset_userblock H5_LATE(H5Pset_userblock)
#define H5Pset_virtual H5_LATE(H5Pset_virtual)
#define H5Screate H5_LATE(H5Screate)
#define H5Screate_simple H5_LATE(H5Screate_simple)
#define H5Sget_simple_extent_dims H5_LATE(H5Sget_simple_extent_dims)
#define H5Sget_simple_extent_ndims H5_LATE(H5Sget_simple_extent_ndims)
#define H5Sget_simple_extent_npoints H5_LATE(H5Sget_simple_extent_npoints)
#define H5Sselect_all H5_LATE(H5Sselect_all)
#define H5Sselect_hyperslab H5_LATE(H5Sselect_hyperslab)
#define H5T_C_S1_g H5_LATE(H5T_C_S1_g)
#define H5T_NATIVE_DOUBLE_g H5_LATE(H5T_NATIVE_DOUBLE_g)
#define H5T_NATIVE_FLOAT_g H5_LATE(H5T_NATIVE_FLOAT_g)
#define H5T_NATIVE_INT32_g H5_LATE(H5T_NATIVE_INT32_g)
#define H5T_NATIVE_INT64_g H5_LATE(H5T_NATIVE_INT64_g)
#define H5T_NATIVE_UINT64_g H5_LATE(H5T_NATIVE_UINT64_g)
#define H5T_NATIVE_UINT8_g H5_LATE(H5T_NATIVE_UINT8_g)
#define H5Tcopy H5_LATE(H5Tcopy)
#define H5Tcreate H5_LATE(H5Tcreate)
#define H5Tdetect_class H5_LATE(H5Tdetect_class)
#define H5Tequal H5_LATE(H5Tequal)
#define H5Tget_class H5_LATE(H5Tget_class)
#define H5Tget_member_name H5_LATE(H5Tget_member_name)
#define H5Tget_nmembers H5_LATE(H5Tget_nmembers)
#define H5Tget_size H5_LATE(H5Tget_size)
#define H5Tinsert H5_LATE(H5Tinsert)
#define H5Tis_variable_str H5_LATE(H5Tis_variable_str)
#define H5Tset_cset H5_LATE(H5Tset_cset)
#define H5Tset_norm H5_LATE(H5Tset_norm)
#define H5Tset_size H5_LATE(H5Tset_size)
#define H5Tset_strpad H5_LATE(H5Tset_strpad)
#define H5check_version H5_LATE(H5check_version)
#define H5free_memory H5_LATE(H5free_memory)
#define H5is_library_threadsafe H5_LATE(H5is_library_threadsafe)
#define H5open H5_LATE(H5open)

#endif
#endif
