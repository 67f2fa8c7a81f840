/* host_names.c - see host_names.h. */
#include "launch/hosts/host_names.h"

#include "core/place.h"

/* An exact match wins over another name of the same host. */
const char *host_names_own(const json_t *names, const char *name)
{
    const char *listed, *own = json_string_value(json_object_get(names, name));
    json_t *each;
    if (own)
        return own;
    json_object_foreach((json_t *)names, listed, each)
    {
        if (json_is_string(each) && place_same_host(listed, name))
            return json_string_value(each);
    }
    return name;
}

const char *host_names_listed(const json_t *names, const char *host)
{
    const char *listed;
    json_t *each;
    json_object_foreach((json_t *)names, listed, each)
    {
        const char *own = json_string_value(each);
        if (own && place_same_host(own, host) && !place_is_loopback(listed))
            return listed;
    }
    return host;
}
