// curves.js - a chart for each metric, with a line for each task, over steps or over time.

const charts = []; // {box, metric, tasks, is_alone, plot}
let over_time = false;

function colour(name) {
    return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
}

function line_of(task, metric) {
    const curve = task.curves.find(one => one.name === metric);
    const points = curve ? without_repeated(curve.points, point => point[0]) : [];
    const clock = clock_of(task);
    const xs = [], ys = [];
    for (const [step, value] of points) {
        const x = over_time ? clock(step) : step;
        if (xs.length && x <= xs.at(-1)) continue; // uPlot wants growing numbers
        xs.push(x);
        ys.push(value);
    }
    return [xs, ys];
}

const LONG_MARKS = 60; // so many losses have lines through the chart; of more there are short ones below

// Thin lines where something was lost, on a page about one task: else nobody could tell whose they are.
function mark_losses(plot, task) {
    const clock = clock_of(task), context = plot.ctx, box = plot.bbox;
    context.save();
    context.strokeStyle = colour("bad");
    context.globalAlpha = 0.5;
    context.lineWidth = devicePixelRatio;
    const length = task.events.outages.length > LONG_MARKS ? 0.06 * box.height : box.height;
    let last = -10;
    for (const outage of task.events.outages) {
        const x = Math.round(plot.valToPos(over_time ? clock(outage.step) : outage.step, "x", true));
        if (x < box.left || x > box.left + box.width || x - last < 2) continue;
        context.beginPath();
        context.moveTo(x, box.top + box.height - length);
        context.lineTo(x, box.top + box.height);
        context.stroke();
        last = x;
    }
    context.restore();
}

// Below the chart: the value at the pointer, else the last one.
function legend_text(value, index, values, text) {
    const shown = index === null || index === undefined ? values.at(-1) : value;
    return shown === null || shown === undefined ? "" : text(shown);
}

function draw_curve(chart) {
    const {box, metric, tasks} = chart;
    const x_label = over_time ? "Time" : "Step", x_text = over_time ? duration : number;
    const axis = {stroke: colour("faint"), grid: {stroke: colour("line"), width: 1}, ticks: {stroke: colour("line"), width: 1}};
    if (chart.plot) chart.plot.destroy();
    const lines = tasks.map(task => line_of(task, metric));
    chart.plot = new uPlot({
        width: Math.max(200, box.clientWidth), height: 220,
        cursor: {y: false, points: {size: 7}},
        scales: {x: {time: false}},
        axes: [{...axis, values: (plot, ticks) => ticks.map(x_text), space: 70, ...(over_time ? {incrs: time_steps_s} : {})},
               {...axis, values: (plot, ticks) => ticks.map(number), size: 58}],
        series: [{label: x_label, value: (plot, x, series, i) => legend_text(x, i, lines[0][0], x_text)},
                 ...tasks.map((task, i) => ({label: tasks.length > 1 ? task.task : metric, spanGaps: true, width: 2,
                                             stroke: colour(`series-${i % 6}`), points: {show: lines[i][0].length < 2},
                                             value: (plot, y, series, at) => legend_text(y, at, lines[i][1], number)}))],
        hooks: {drawAxes: chart.is_alone ? [plot => mark_losses(plot, tasks[0])] : []},
    }, lines.length > 1 ? uPlot.join(lines) : lines[0], box);
}

function draw_curves() {
    charts.forEach(draw_curve);
}

function choice(text, is_time) {
    const button = element("button", {type: "button", "aria-pressed": String(is_time === over_time)}, text);
    button.addEventListener("click", () => {
        over_time = is_time;
        for (const one of button.parentElement.children) one.setAttribute("aria-pressed", String(one === button));
        draw_curves();
    });
    return button;
}

function curves_section(tasks) {
    const drawn = tasks.flatMap(task => task.curves).filter(curve => curve.points.length > 1);
    const metrics = [...new Set(drawn.map(curve => curve.name))]
        .sort((a, b) => rank_of(a) - rank_of(b));
    if (!metrics.length) return "";
    const boxes = metrics.map(metric => {
        const shown = tasks.filter(task => task.curves.some(curve => curve.name === metric));
        const box = element("div", {class: "chart"});
        charts.push({box, metric, tasks: shown, is_alone: tasks.length === 1, plot: null});
        return element("figure", {}, element("figcaption", {}, title(metric)), box);
    });
    const has_losses = tasks.length === 1 && tasks[0].events.outages.length > 0;
    return element("section", {}, element("h2", {}, "Metrics"),
        element("div", {class: "choices"}, choice("Over steps", false), choice("Over time", true)),
        element("div", {class: "charts"}, boxes),
        element("p", {class: "note"}, has_losses ? "A thin red line stands where something was lost. " : "",
                "Drag over a chart to zoom in, click twice to see all."));
}

matchMedia("(prefers-color-scheme: dark)").addEventListener("change", draw_curves);
let resize_timer;
addEventListener("resize", () => {
    clearTimeout(resize_timer);
    resize_timer = setTimeout(draw_curves, 100);
});
