//! Draws the timeline charts of a run. The colours come from the page's light and dark styles.

use maud::{Markup, html};

/// The width of the plot area, in SVG units. The page scales the chart to fit.
const WIDTH: f64 = 960.0;
/// The width of the label column to the left of the plot area.
const LEFT: f64 = 130.0;
const ROW_HEIGHT: f64 = 16.0;
const HEIGHT: f64 = 120.0;

/// A row of bars. Each bar has a start and an end in seconds, and a tooltip.
pub(super) struct Row {
    pub label: String,
    pub class: &'static str,
    pub bars: Vec<(f64, f64, String)>,
}

/// A line with one value per second. `None` leaves a gap.
pub(super) struct Line {
    pub label: &'static str,
    pub class: &'static str,
    pub values: Vec<Option<f64>>,
}

/// Draws rows of bars on a time axis, one row below the other.
pub(super) fn rows(rows: &[Row], seconds: usize) -> Markup {
    let height = ROW_HEIGHT * rows.len() as f64;
    let x = |second: f64| LEFT + WIDTH * (second / seconds.max(1) as f64).min(1.0);
    html! {
        svg viewBox=(format!("0 0 {} {}", LEFT + WIDTH, height)) role="img" {
            @for (index, row) in rows.iter().enumerate() {
                @let top = ROW_HEIGHT * index as f64;
                text x="0" y=(top + 12.0) { (row.label) }
                line class="grid" x1=(LEFT) x2=(LEFT + WIDTH) y1=(top + ROW_HEIGHT) y2=(top + ROW_HEIGHT) {}
                @for (from, to, title) in &row.bars {
                    // Use a minimum width, so that even a very short bar is visible.
                    rect class=(row.class) x=(short(x(*from))) y=(top + 3.0)
                        width=(short((x(*to) - x(*from)).max(2.0))) height=(ROW_HEIGHT - 5.0) { title { (title) } }
                }
            }
        }
    }
}

/// Draws lines on a shared time axis. `unit` is appended to the y-axis labels, and `log` makes the y-axis logarithmic.
pub(super) fn lines(lines: &[Line], unit: &str, log: bool) -> Markup {
    let seconds = lines.iter().map(|line| line.values.len()).max().unwrap_or_default();
    let all = || lines.iter().flat_map(|line| line.values.iter().flatten().copied());
    let scale = |value: f64| if log { value.max(0.1).log10() } else { value };
    let top = scale(all().fold(1.0, f64::max));
    let bottom = match log {
        true => scale(all().fold(f64::MAX, f64::min)).min(top - 1.0),
        false => 0.0,
    };
    let x = |second: usize| LEFT + WIDTH * (second as f64 + 0.5) / seconds.max(1) as f64;
    let y = |value: f64| 8.0 + (HEIGHT - 12.0) * (1.0 - (scale(value) - bottom) / (top - bottom).max(0.001));
    let marks = match log {
        true => (bottom.floor() as i32..=top.ceil() as i32)
            .map(|power| 10f64.powi(power))
            .collect(),
        false => vec![0.0, top / 2.0, top],
    };
    html! {
        svg viewBox=(format!("0 0 {} {}", LEFT + WIDTH, HEIGHT + 20.0)) role="img" {
            @for mark in marks {
                @if (8.0 - 0.5..=HEIGHT).contains(&y(mark)) {
                    line class="grid" x1=(LEFT) x2=(LEFT + WIDTH) y1=(short(y(mark))) y2=(short(y(mark))) {}
                    text class="mark" x=(LEFT - 6.0) y=(short(y(mark) + 4.0)) { (short(mark)) " " (unit) }
                }
            }
            @for (index, line) in lines.iter().enumerate() {
                @for piece in pieces(&line.values) {
                    polyline class=(line.class)
                        points=(piece.iter().map(|(second, value)| format!("{},{}", short(x(*second)), short(y(*value))))
                            .collect::<Vec<_>>().join(" ")) {}
                }
                text class=(format!("key {}", line.class)) x="0" y=(20.0 + 14.0 * index as f64) { (line.label) }
            }
            text class="mark" x=(LEFT + WIDTH) y=(HEIGHT + 14.0) { (seconds) " s" }
            text x=(LEFT) y=(HEIGHT + 14.0) { "0 s" }
        }
    }
}

/// Splits the values at the gaps, into segments of `(second, value)` points.
fn pieces(values: &[Option<f64>]) -> Vec<Vec<(usize, f64)>> {
    let mut pieces: Vec<Vec<(usize, f64)>> = vec![Vec::new()];
    for (second, value) in values.iter().enumerate() {
        match value {
            Some(value) => pieces.last_mut().expect("there is one at least").push((second, *value)),
            None => pieces.push(Vec::new()),
        }
    }
    // Duplicate a single point, so that it is drawn as a short line.
    for piece in &mut pieces {
        if let [only] = piece.as_slice() {
            piece.push(*only);
        }
    }
    pieces.retain(|piece| !piece.is_empty());
    pieces
}

/// Formats a number with at most one decimal place.
fn short(value: f64) -> String {
    let rounded = (value * 10.0).round() / 10.0;
    format!("{rounded}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gap_splits_a_line() {
        let values = [Some(1.0), Some(2.0), None, Some(3.0)];
        assert_eq!(pieces(&values), [vec![(0, 1.0), (1, 2.0)], vec![(3, 3.0), (3, 3.0)]]);
        assert_eq!(pieces(&[]), Vec::<Vec<(usize, f64)>>::new());
    }

    #[test]
    fn numbers_are_short() {
        assert_eq!([short(1.0), short(2.345), short(100.0)], ["1", "2.3", "100"]);
    }
}
