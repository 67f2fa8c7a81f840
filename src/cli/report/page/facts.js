// facts.js - what follows from the facts of a task: how long it ran, on what that time went, how it is.

const ENDLESS_STEPS = 1e9; // or more: the task counts seconds, not steps

function unit_of(task) {
    if (task.settings.program === "farm") return "command";
    return task.status && task.status.step_count >= ENDLESS_STEPS ? "second" : "step";
}

function time_of(task) {
    const events = task.events, runs = events.runs;
    if (task.is_running && runs.length && task.status)
        runs.at(-1).end_ms = Math.max(runs.at(-1).end_ms, task.status.time_ms);
    const total_s = runs.reduce((sum, run) => sum + (run.end_ms - run.start_ms) / 1e3, 0);
    const checkpoint_s = events.checkpoint_count * (task.status ? task.status.checkpoint_cost_s : 0);
    const other_s = events.recovery_s + events.change_s + events.start_s + checkpoint_s;
    return {total_s, checkpoint_s, work_s: Math.max(0, total_s - other_s), recovery_s: events.recovery_s,
            change_s: events.change_s, start_s: events.start_s};
}

// Steps that were done again are shown once, as they were done last.
function without_repeated(points, step_of) {
    let least = Infinity;
    const kept = [];
    for (let i = points.length - 1; i >= 0; i--)
        if (step_of(points[i]) <= least) {
            least = step_of(points[i]);
            kept.push(points[i]);
        }
    return kept.reverse();
}

// Returns a function from a step to the seconds since the task's first start.
function clock_of(task) {
    const clock = without_repeated(task.events.clock.sort((a, b) => a[0] - b[0]), entry => entry[1]);
    const start_ms = task.events.runs.length ? task.events.runs[0].start_ms : 0;
    if (task.status && task.status.time_ms && clock.length && task.status.step >= clock.at(-1)[1])
        clock.push([task.status.time_ms, task.status.step]);
    let at = 0;
    return step => { // steps must come in ascending order
        while (at + 1 < clock.length && clock[at + 1][1] < step) at++;
        const [from, to] = [clock[at], clock[Math.min(at + 1, clock.length - 1)]];
        if (!from) return 0;
        const part = to[1] > from[1] ? Math.min(1, Math.max(0, (step - from[1]) / (to[1] - from[1]))) : 0;
        return (from[0] + part * (to[0] - from[0]) - start_ms) / 1e3;
    };
}

// The metric that tells best how the training is: a loss, else the first.
function rank_of(name) {
    return /^loss$/i.test(name) ? 0 : /loss/i.test(name) ? 1 : 2;
}

function main_curve(task) {
    return [...task.curves].sort((a, b) => rank_of(a.name) - rank_of(b.name))[0];
}

// The users of a task with fixed ranks know its workers as ranks.
function worker_of(task) {
    return task.has_fixed_ranks ? "rank" : "worker";
}

function lost_workers(task) {
    return task.events.losses;
}

function lost_hosts(task) {
    const names = task.events.outages.flatMap(outage => outage.hosts || []);
    return new Set(names).size;
}

// For how long a task that runs has ended no step, where that is much longer than a step takes.
function stuck_s(task) {
    const status = task.status, clock = task.events.clock;
    if (!task.is_running || !status || !clock.length || unit_of(task) === "second") return 0;
    const first = clock.find(entry => entry[1] >= status.step) || clock.at(-1);
    const still_s = (status.time_ms - first[0]) / 1e3;
    return still_s > Math.max(60, status.steps_per_s > 0 ? 20 / status.steps_per_s : 600) ? still_s : 0;
}

// A loss that ends far above its lowest level, or null. Medians over tenths of the curve hide the noise of single steps.
function risen_loss(task) {
    const curve = main_curve(task);
    const points = /loss/i.test(curve?.name) ? without_repeated(curve.points, point => point[0]) : [];
    if (points.length < 10) return null;
    const tenths = Array.from({length: 10}, (_, i) => {
        const part = points.slice(i * points.length / 10, (i + 1) * points.length / 10), middle = part.length >> 1;
        return {step: part[middle][0], value: part.map(point => point[1]).sort((a, b) => a - b)[middle]};
    });
    const lowest = tenths.reduce((a, b) => b.value < a.value ? b : a), last = tenths[9].value;
    const limit = Math.max(Math.abs(lowest.value), Math.abs(curve.first) / 4);
    return last - lowest.value > limit ? {name: curve.name, lowest, last} : null;
}

function has_not_learned(task) {
    return task.events.warnings.some(warning => warning.text.includes("the model has not learned"));
}

// The task's state in one word, and its level: "good", "warning" or "bad".
function state_of(task) {
    const broken = task.curves.find(curve => curve.broken_step >= 0);
    const states = {complete: ["good", "finished"], stopped: ["warning", "stopped"], failed: ["bad", "failed"],
                    interrupted: ["bad", "interrupted"], waiting: ["warning", "waiting"],
                    restarting: ["good", "running"], starting: ["good", "starting"], running: ["good", "running"]};
    const [level, word] = states[task.state] || ["warning", task.state];
    const needs_a_look = task.farm ? task.farm.failed + task.farm.set_aside > 0 : risen_loss(task) || has_not_learned(task);
    if (broken) return {level: "bad", word: "diverged", broken};
    if (stuck_s(task)) return {level: "warning", word: "stuck"};
    return {level: level === "good" && needs_a_look ? "warning" : level, word};
}
