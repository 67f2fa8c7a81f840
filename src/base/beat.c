/* beat.c - see beat.h. Anybody can send to the launcher's socket, so a datagram is accepted only
 * after every field is checked. */
#include "base/beat.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/portable.h"

enum { MAGIC = 0x4f574254, VERSION = 2, TOKEN_DIGITS = 16 };
enum { FLAG_ENDS = 1, FLAG_HELD_UP = 2, HOLDING_SHIFT = 2 };
enum { NOTICE_MAGIC = 0x4f574e54, NOTICE_VERSION = 1, FLAG_ENDED = 1, MAX_STATUS = 255 };

static unsigned char *put(unsigned char *at, uint64_t value, int size)
{
    for (int i = 0; i < size; i++)
        at[i] = (unsigned char)(value >> 8 * (size - 1 - i));
    return at + size;
}

static uint64_t take(const unsigned char **at, int size)
{
    uint64_t value = 0;
    for (int i = 0; i < size; i++)
        value = value << 8 | (*at)[i];
    *at += size;
    return value;
}

void beat_encode(const struct beat *beat, unsigned char bytes[BEAT_BYTES])
{
    unsigned char *at = put(bytes, MAGIC, 4);
    at = put(at, VERSION, 2);
    at = put(at, beat->place, 1);
    at = put(at,
             (beat->ends ? FLAG_ENDS : 0) | (beat->is_held_up ? FLAG_HELD_UP : 0) |
                 (unsigned)beat->holding << HOLDING_SHIFT,
             1);
    at = put(at, beat->token, 8);
    at = put(at, (uint64_t)beat->incarnation, 8);
    at = put(at, beat->sequence, 8);
    at = put(at, (uint64_t)beat->epoch, 8);
    at = put(at, (uint64_t)beat->complete_step, 8);
    at = put(at, beat->moves, 8);
    at = put(at, beat->member, 4);
    at = put(at, (uint32_t)beat->pid, 4);
    at = put(at, (uint32_t)beat->rank, 4);
    at = put(at, beat->longest_ms, 4);
    at = put(at, beat->tellings, 4);
    at = put(at, (uint32_t)beat->disk_errno, 4);
    memset(at, 0, BEAT_HOST_BYTES);
    memcpy(at, beat->host, strnlen(beat->host, BEAT_HOST_BYTES - 1));
}

size_t beat_encode_whole(const struct beat *beat, unsigned char bytes[BEAT_MOST_BYTES])
{
    beat_encode(beat, bytes);
    put(put(bytes + BEAT_BYTES, (uint32_t)beat->program, 4), beat->is_stopped, 4);
    return beat->program > 0 ? BEAT_MOST_BYTES : BEAT_BYTES;
}

static bool take_program(const unsigned char *at, struct beat *beat)
{
    beat->program = (int32_t)take(&at, 4);
    uint64_t is_stopped = take(&at, 4);
    beat->is_stopped = is_stopped;
    return beat->program > 0 && is_stopped <= 1;
}

/* A valid host field is a name of graphic characters, padded with zeros. */
static bool take_host(const unsigned char *at, char host[BEAT_HOST_BYTES])
{
    size_t length = 0;
    while (length < BEAT_HOST_BYTES && at[length] > ' ' && at[length] < 0x7f)
        length++;
    if (length == 0 || length == BEAT_HOST_BYTES)
        return false;
    for (size_t i = length; i < BEAT_HOST_BYTES; i++)
        if (at[i] != 0)
            return false;
    memcpy(host, at, BEAT_HOST_BYTES);
    return true;
}

bool beat_decode(const void *bytes, size_t size, struct beat *beat)
{
    const unsigned char *at = bytes;
    if ((size != BEAT_BYTES && size != BEAT_MOST_BYTES) || take(&at, 4) != MAGIC ||
        take(&at, 2) != VERSION)
        return false;
    struct beat got = {.place = (uint8_t)take(&at, 1)};
    uint64_t flags = take(&at, 1);
    got.ends = flags & FLAG_ENDS;
    got.is_held_up = flags & FLAG_HELD_UP;
    got.holding = (uint8_t)(flags >> HOLDING_SHIFT);
    got.token = take(&at, 8);
    got.incarnation = (int64_t)take(&at, 8);
    got.sequence = take(&at, 8);
    got.epoch = (int64_t)take(&at, 8);
    got.complete_step = (int64_t)take(&at, 8);
    got.moves = take(&at, 8);
    got.member = (uint32_t)take(&at, 4);
    got.pid = (int32_t)take(&at, 4);
    got.rank = (int32_t)take(&at, 4);
    got.longest_ms = (uint32_t)take(&at, 4);
    got.tellings = (uint32_t)take(&at, 4);
    got.disk_errno = (int32_t)take(&at, 4);
    bool good = got.place <= BEAT_FINAL && got.holding <= BEAT_HOLDS_SHARD &&
                got.incarnation >= 0 && got.epoch >= 0 && got.complete_step >= -1 && got.pid > 0 &&
                got.rank >= -1 && got.disk_errno >= 0 && take_host(at, got.host) &&
                (size == BEAT_BYTES || take_program(at + BEAT_HOST_BYTES, &got));
    if (good)
        *beat = got;
    return good;
}

void notice_encode(const struct notice *notice, unsigned char bytes[NOTICE_BYTES])
{
    unsigned char *at = put(bytes, NOTICE_MAGIC, 4);
    at = put(at, NOTICE_VERSION, 2);
    at = put(at, notice->request, 1);
    at = put(at, notice->ended ? FLAG_ENDED : 0, 1);
    at = put(at, notice->token, 8);
    at = put(at, (uint64_t)notice->incarnation, 8);
    at = put(at, (uint32_t)notice->rank, 4);
    at = put(at, (uint32_t)notice->pid, 4);
    at = put(at, (uint32_t)notice->exit_status, 4);
    at = put(at, (uint32_t)notice->signal, 4);
    memset(at, 0, BEAT_HOST_BYTES);
    memcpy(at, notice->host, strnlen(notice->host, BEAT_HOST_BYTES - 1));
}

bool notice_decode(const void *bytes, size_t size, struct notice *notice)
{
    const unsigned char *at = bytes;
    if (size != NOTICE_BYTES || take(&at, 4) != NOTICE_MAGIC || take(&at, 2) != NOTICE_VERSION)
        return false;
    uint64_t request = take(&at, 1), flags = take(&at, 1);
    struct notice got = {.ended = flags & FLAG_ENDED, .request = (uint8_t)request};
    got.token = take(&at, 8);
    got.incarnation = (int64_t)take(&at, 8);
    got.rank = (int32_t)take(&at, 4);
    got.pid = (int32_t)take(&at, 4);
    got.exit_status = (int32_t)take(&at, 4);
    got.signal = (int32_t)take(&at, 4);
    bool good = flags <= FLAG_ENDED && request <= NOTICE_REPEAT && got.incarnation >= 0 &&
                got.rank >= -1 && got.pid > 0 && got.exit_status >= 0 &&
                got.exit_status <= MAX_STATUS && got.signal >= 0 &&
                (got.ended || (got.exit_status == 0 && got.signal == 0)) && take_host(at, got.host);
    if (good)
        *notice = got;
    return good;
}

void notice_describe_end(int32_t exit_status, int32_t signal, char *text, size_t text_bytes)
{
    if (signal)
        snprintf(text, text_bytes, "was ended by signal %d (%s)", signal, strsignal(signal));
    else
        snprintf(text, text_bytes, "ended with exit status %d", exit_status);
}

void notice_name_end(int32_t exit_status, int32_t signal, char *text, size_t text_bytes)
{
    const char *name = signal ? portable_signal_name(signal) : NULL;
    if (name)
        snprintf(text, text_bytes, "SIG%s", name);
    else if (signal)
        snprintf(text, text_bytes, "signal %d", signal);
    else
        snprintf(text, text_bytes, "exit status %d", exit_status);
}

struct notice notice_read_end(const char *name)
{
    char other[32];
    struct notice end = {.exit_status = 0};
    if (sscanf(name, "exit status %3d", &end.exit_status) == 1)
        return end;
    for (end.signal = SIGRTMAX; end.signal > 0; end.signal--) {
        notice_name_end(0, end.signal, other, sizeof other);
        if (!strcmp(name, other))
            break;
    }
    return end;
}

bool notice_is_own_end(const struct notice *end)
{
    int signal = end->signal, status = end->exit_status;
    return signal ? signal == SIGSEGV || signal == SIGABRT || signal == SIGBUS ||
                        signal == SIGFPE || signal == SIGILL
                  : status != 0 && status != 128 + SIGKILL && status != 128 + SIGTERM;
}

void beat_target_text(const struct beat_target *target, char text[BEAT_TARGET_BYTES])
{
    size_t used = 0;
    for (int i = 0; i < target->address_count; i++)
        used += (size_t)snprintf(text + used, BEAT_TARGET_BYTES - used, "%s%s", i > 0 ? "," : "",
                                 target->addresses[i]);
    snprintf(text + used, BEAT_TARGET_BYTES - used, ":%u:%016" PRIx64, target->port, target->token);
}

/* Ends the text at its last colon and returns the rest. Returns NULL if there is no colon. */
static char *cut_last(char *text)
{
    char *colon = strrchr(text, ':');
    if (!colon)
        return NULL;
    *colon = '\0';
    return colon + 1;
}

static bool parse_addresses(char *text, struct beat_target *target)
{
    char *rest = text;
    const char *address;
    while ((address = strsep(&rest, ",")) != NULL) {
        size_t length = strlen(address);
        if (length == 0 || length >= BEAT_ADDRESS_BYTES ||
            strspn(address, "0123456789abcdefABCDEF.:") != length ||
            target->address_count == BEAT_MAX_ADDRESSES)
            return false;
        memcpy(target->addresses[target->address_count++], address, length + 1);
    }
    return true;
}

bool beat_target_parse(const char *text, struct beat_target *target)
{
    char copy[BEAT_TARGET_BYTES];
    struct beat_target got = {.address_count = 0};
    if (strlen(text) >= sizeof copy)
        return false;
    strcpy(copy, text);
    const char *token = cut_last(copy), *port = token ? cut_last(copy) : NULL;
    if (!port || strlen(token) != TOKEN_DIGITS ||
        strspn(token, "0123456789abcdef") != TOKEN_DIGITS || strlen(port) > 5 ||
        strspn(port, "0123456789") != strlen(port))
        return false;
    long number = strtol(port, NULL, 10);
    if (number < 1 || number > UINT16_MAX || !parse_addresses(copy, &got))
        return false;
    got.port = (uint16_t)number;
    got.token = strtoull(token, NULL, 16);
    *target = got;
    return true;
}
