//! Draws the main figures as an SVG bar chart, with one panel for each.

use crate::figures::{Figures, Medians};
use crate::system_kind::SystemKind;
use crate::workload::Workload;

const WIDTH: usize = 720;
const LINE_HEIGHT: usize = 22;
/// Where the bars begin, to the right of the systems' names.
const BARS_X: f64 = 170.0;
/// The length of the longest bar in each panel.
const BAR_MAX: f64 = 470.0;

/// Returns the chart. It leaves out what was not measured.
pub(super) fn svg(figures: &Figures) -> String {
    let panel = |work: Workload, unit: &str, value: &dyn Fn(SystemKind) -> Option<f64>| {
        let bars = SystemKind::ALL.into_iter();
        let bars: Vec<_> = bars.filter_map(|system| Some((system, value(system)?))).collect();
        (format!("{}: {unit}", work.title()), bars)
    };
    let medians =
        |work, unit, figure: fn(Medians) -> f64| panel(work, unit, &|system| figures.medians(system, work).map(figure));
    let longer = |sustained, short| match figures.cells().any(|(work, ..)| work == sustained) {
        true => sustained,
        false => short,
    };
    let rate = "writes a second (more is better)";
    let cpu = "CPU µs of all servers for one write (less is better)";
    let gap = "ms without an acknowledged write (less is better)";
    let panels = [
        medians(Workload::Chat64, rate, |of| of.per_second),
        medians(Workload::Chat64, cpu, |of| of.servers_us),
        medians(Workload::Write1, "p50 in µs (less is better)", |of| of.p50_ms * 1e3),
        medians(Workload::WriteSteady, cpu, |of| of.servers_us),
        medians(longer(Workload::Sustained64, Workload::Write64), rate, |of| {
            of.per_second
        }),
        medians(longer(Workload::Sustained256, Workload::Write256), rate, |of| {
            of.per_second
        }),
        medians(Workload::SustainedRate, rate, |of| of.per_second),
        panel(Workload::SilentLeader, gap, &|system| {
            figures.outages(system).map(|outages| outages.median_ms())
        }),
    ];
    let (mut body, mut y) = (String::new(), 0);
    for (title, bars) in panels.iter().filter(|(_, bars)| !bars.is_empty()) {
        y += LINE_HEIGHT * 3 / 2;
        body += &format!("<text x='10' y='{y}' font-weight='bold'>{title}</text>\n");
        let largest = bars.iter().map(|(_, value)| *value).fold(1.0, f64::max);
        for (system, value) in bars {
            y += LINE_HEIGHT;
            body += &bar(*system, *value, value / largest * BAR_MAX, y);
        }
    }
    let height = y + LINE_HEIGHT;
    format!(
        "<svg xmlns='http://www.w3.org/2000/svg' width='{WIDTH}' height='{height}' viewBox='0 0 {WIDTH} {height}' \
         font-family='sans-serif' font-size='13'>\n<title>Quorate compared with other systems: medians</title>\n\
         <rect width='100%' height='100%' fill='white'/>\n{body}</svg>\n"
    )
}

/// Draws the system's name, its bar and its value, with the text's baseline at `y`.
fn bar(system: SystemKind, value: f64, length: f64, y: usize) -> String {
    let colour = match system {
        SystemKind::Quorate => "#1f6feb",
        _ => "#9aa4af",
    };
    let (name, top, name_x, value_x) = (system.title(), y - 12, BARS_X - 8.0, BARS_X + length + 6.0);
    format!(
        "<text x='{name_x}' y='{y}' text-anchor='end'>{name}</text>\
         <rect x='{BARS_X}' y='{top}' width='{length:.0}' height='16' fill='{colour}'/>\
         <text x='{value_x:.0}' y='{y}'>{value:.0}</text>\n"
    )
}
