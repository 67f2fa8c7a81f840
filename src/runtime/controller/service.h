/* service.h - supports a service: program code that runs in the controller and hands out work in
 * messages. These functions do nothing if the task has no service. */
#ifndef RUNTIME_SERVICE_H
#define RUNTIME_SERVICE_H

#include "runtime/controller/change_messages.h"

/* The controller's part; service.c alone knows the fields. */
struct served {
    bool leads;              /* the service was told that this member leads */
    int64_t step, told_step; /* the step that the service counted, and the one the core knows */
    int64_t tell_ns;         /* when to tell the workers next */
};

/* Starts the service on this controller if needed, and puts its step into all reports. Call this in
 * a change, before the decision. */
void control_lead_service(struct onward *ow, struct change_report *reports, int count);
void control_tell_service(struct onward *ow); /* gives the service a new epoch's members */
void control_serve(struct onward *ow);

/* Handles a message of the program. Returns false for any other kind of message. */
bool service_take(struct onward *ow, const void *bytes, size_t size);
void service_changed(struct onward *ow); /* tells the worker's side that an epoch opened */
/* Calls the service's idle callback while onward_next waits. */
void service_idle(struct onward *ow);

#endif
