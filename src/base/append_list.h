/* append_list.h - the files that the attempts of one command have opened to append.
 *
 * libonward-entry adds the entries, in each process that has APPEND_LIST_VARIABLE. An entry has a
 * letter, the file's size, a time in nanoseconds since 1970, and the path. A zero byte ends it. */
#ifndef BASE_APPEND_LIST_H
#define BASE_APPEND_LIST_H

/* SINCE_NS:PATH. SINCE_NS is the time of the list's first entry, or 0 in a first attempt. */
#define APPEND_LIST_VARIABLE "ONWARD_APPEND_LIST"
#define APPEND_LIST_FORMAT "%c %lld %lld %s"

enum {
    LISTED_APPENDED = 'a', /* with the time of the opening */
    LISTED_OPENED = 'o',   /* to write anew, or to read: then with its last change since SINCE_NS */
    LISTED_UNWRITTEN = 'u' /* The file's last LISTED_APPENDED has led to no write. */
};

#endif
