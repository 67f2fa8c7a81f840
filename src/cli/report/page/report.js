// report.js - puts the page together: first what somebody in a hurry wants to know, then the details.

function progress_words(task) {
    const status = task.status, unit = unit_of(task);
    if (!status) return "";
    if (unit === "second") return "";
    if (status.step_count === 0)
        return plural(status.step, unit);
    return task.state === "complete" ? `all ${plural(status.step_count, unit)}`
                                     : `${grouped.format(status.step)} of ${plural(status.step_count, unit)}`;
}

// What the sentences are about: the name of the task stands above them.
function subject_of(task) {
    return task.settings.program === "train" || /loss/i.test(main_curve(task)?.name) ? "The training" : "The task";
}

function commands_sentence(farm, time) {
    const bad = farm.failed + farm.set_aside;
    return bad ? `${plural(bad, "command")} of ${grouped.format(farm.commands)} failed, in ${time}.`
               : `All ${plural(farm.commands, "command")} succeeded, in ${time}.`;
}

function state_sentence(task) {
    const time = duration(time_of(task).total_s), done = progress_words(task);
    const left = task.status && task.status.eta_s > 0 ? ` About ${duration(task.status.eta_s)} are left.` : "";
    const subject = subject_of(task), after = done ? ` after ${done}, ${time}` : ` after ${time}`;
    switch (task.state) {
    case "complete": return task.farm ? commands_sentence(task.farm, time) : `${subject} finished${done ? ` ${done}` : ""} in ${time}.`;
    case "stopped": return `${subject} was stopped${after}. It can be resumed.`;
    case "failed": return `${subject} failed${after}.`;
    case "interrupted": return `${subject} was cut off${after}. It can be resumed.`;
    case "waiting": return `${subject} waits for hosts, or for the end of an outage${after}.`;
    default: return `${subject} is running: ${done ? `${done} done in ` : ""}${time}.${left}`;
    }
}

function loss_words(task) {
    const hosts = lost_hosts(task), workers = lost_workers(task);
    return listed([hosts ? plural(hosts, "host") : null, workers ? plural(workers, worker_of(task)) : null].filter(Boolean));
}

function loss_sentence(task) {
    const events = task.events, outages = events.outages.length, what = loss_words(task);
    if (!outages) return task.state === "failed" || task.gang_restarts ? "" : "Nothing was lost.";
    const verb = /^1 \w+$/.test(what) ? "was" : "were";
    if (!what) return `It was started again ${times(outages)}, which cost ${duration(events.recovery_s)}.`;
    const count = events.outages.some(outage => outage.at_least) ? `at least ${plural(events.steps_repeated, "step")}`
        : events.steps_repeated ? plural(events.steps_repeated, "step") : "no step";
    const steps = unit_of(task) === "step" ? `, and ${count} had to be repeated` : "";
    return `${capital(what)} ${verb} lost, which cost ${duration(events.recovery_s)}${steps}.`;
}

function times(count) {
    return count === 1 ? "once" : `${grouped.format(count)} times`;
}

// What somebody has to look after comes first.
function health_sentence(task) {
    const broken = state_of(task).broken, still_s = stuck_s(task);
    if (broken) return `${title(broken.name)} has not been a number since step ${grouped.format(broken.broken_step)}.`;
    if (still_s) return `No step has ended for ${duration(still_s)}.`;
    if (has_not_learned(task)) return "The model has not learned.";
    const risen = risen_loss(task);
    return risen ? `${title(risen.name)} has risen from about ${number(risen.lowest.value)} ` +
                   `near step ${grouped.format(risen.lowest.step)} to ${number(risen.last)}.` : "";
}

function figure(label, value, note, level) {
    return element("div", {class: `figure ${level || ""}`}, element("span", {class: "label"}, label),
                   element("strong", {}, value), element("span", {class: "note"}, note || "\u00a0"));
}

function figures(task) {
    const time = time_of(task), status = task.status, curve = main_curve(task), events = task.events, farm = task.farm;
    const list = [];
    if (status && status.step_count === 0)
        list.push(figure("Steps", grouped.format(status.step)));
    else if (status && unit_of(task) !== "second")
        list.push(figure("Done", percent(status.step, status.step_count), progress_words(task)));
    else
        list.push(figure("Time", duration(time.total_s)));
    if (curve && !farm)
        list.push(figure(title(curve.name), curve.broken_step < 0 ? number(curve.last) : "not a number",
                         `${number(curve.first)} at the start`));
    if (farm)
        list.push(figure("Failed commands", grouped.format(farm.failed + farm.set_aside), `of ${grouped.format(farm.commands)}`));
    if (task.gang_restarts) list.push(figure("Started again", times(task.gang_restarts)));
    const restarts = events.restarts ? plural(events.restarts, "restart") : "", lost = loss_words(task);
    if (task.gang_restarts && !events.outages.length) return element("div", {class: "figures"}, list); // their cost is not known
    list.push(figure("Lost", lost || restarts || "nothing", lost && restarts));
    list.push(figure("Cost of losses", duration(time.recovery_s), `${percent(time.recovery_s, time.total_s)} of the time`));
    return element("div", {class: "figures"}, list);
}

function head(task) {
    const state = state_of(task);
    const why = ["failed", "stopped", "waiting"].includes(task.state) && task.status ? task.status.text : "";
    return element("header", {class: state.level},
        element("h1", {}, element("span", {class: "state"}, capital(state.word)), " ", task.task),
        element("p", {class: "summary"}, [health_sentence(task), state_sentence(task), loss_sentence(task)]
            .filter(Boolean).join(" ")),
        why ? element("p", {class: "why"}, `Reason: ${why.replace(/; it can be resumed$/, "").replace(/\bincarnations\b/g, "starts")}`) : null,
        ...task.suspects.map(line => element("p", {class: "why"}, capital(line))),
        figures(task));
}

function show() {
    const data = JSON.parse(document.getElementById("facts").textContent);
    const page = document.getElementById("page"), tasks = data.tasks;
    document.title = `${tasks.map(task => task.task).join(", ")}: report`;
    page.replaceChildren(tasks.length > 1 ? comparison(tasks) : head(tasks[0]));
    page.append(curves_section(tasks), tasks.length > 1 ? differences_section(tasks) : "");
    for (const task of tasks)
        page.append(...(tasks.length > 1 ? [head(task)] : []), ...farm_section(task), losses_section(task),
                    timeline_section(task), time_section(task), warnings_section(task), settings_section(task));
    page.append(element("footer", {}, `Written ${moment(Date.parse(data.time))} by onward.`));
    draw_curves();
}

show();
