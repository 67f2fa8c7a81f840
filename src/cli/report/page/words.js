// words.js - numbers as people say them, and the only way in which the page makes elements.

// Text is set as text, whatever is in it. Children are elements, texts, or null for none.
function filled(made, attributes, children) {
    for (const [name, value] of Object.entries(attributes || {}))
        if (value !== null && value !== undefined) made.setAttribute(name, value);
    made.append(...children.flat(Infinity).filter(child => child !== null && child !== undefined));
    return made;
}

function element(tag, attributes, ...children) {
    return filled(document.createElement(tag), attributes, children);
}

function duration(seconds) {
    const whole = Math.round(seconds);
    if (!Number.isFinite(seconds)) return "unknown";
    if (seconds <= 0) return "0 s";
    if (seconds < 0.01) return "under 0.01 s";
    if (seconds < 1) return `${seconds.toFixed(2)} s`;
    if (seconds < 9.95) return `${seconds.toFixed(1)} s`;
    if (whole < 60) return `${whole} s`;
    if (whole < 3600) return joined(whole, 60, "min", "s");
    if (whole < 86400) return joined(Math.round(whole / 60), 60, "h", "min");
    return joined(Math.round(whole / 3600), 24, "days", "h").replace(/^1 days/, "1 day");
}

function joined(count, size, large, small) {
    const rest = count % size;
    return `${Math.floor(count / size)} ${large}${rest ? ` ${rest} ${small}` : ""}`;
}

const grouped = new Intl.NumberFormat("en", {maximumFractionDigits: 0});

function plural(count, noun) {
    const many = /(s|x|ch|sh)$/.test(noun) ? `${noun}es` : `${noun}s`;
    return `${grouped.format(count)} ${count === 1 ? noun : many}`;
}

// Four digits that matter.
function number(value) {
    if (value === null || !Number.isFinite(value)) return "not a number";
    const size = Math.abs(value);
    if (size !== 0 && (size < 1e-3 || size >= 1e7)) return value.toExponential(2);
    if (Number.isInteger(value)) return grouped.format(value);
    return String(Number(value.toPrecision(4)));
}

function percent(part, whole) {
    const share = whole > 0 ? 100 * part / whole : 0;
    if (share > 0 && share < 0.1) return "under 0.1 %";
    return `${share < 10 ? Number(share.toFixed(1)) : Math.round(share)} %`;
}

const moment_format = new Intl.DateTimeFormat("en-GB", {
    weekday: "short", day: "numeric", month: "short", hour: "2-digit", minute: "2-digit", second: "2-digit"});

function moment(ms) {
    return moment_format.format(new Date(ms));
}

// "a, b and c"
function listed(words) {
    return words.length < 2 ? words.join("") : `${words.slice(0, -1).join(", ")} and ${words.at(-1)}`;
}

// A name as the program gave it, unless it is plain words.
function title(name) {
    return /^[a-z ]+$/.test(name) ? capital(name) : name;
}

function capital(text) {
    return text.charAt(0).toUpperCase() + text.slice(1);
}
