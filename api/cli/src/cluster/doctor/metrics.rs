//! Parses a node's `/metrics`, which is in the Prometheus text format.

use std::collections::BTreeMap;

use serde::Serialize;

#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct Metrics(pub(super) Vec<Sample>);

#[derive(Debug, Clone, Serialize)]
pub(super) struct Sample {
    name: String,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) labels: BTreeMap<String, String>,
    pub(super) value: f64,
}

impl Metrics {
    /// Parses the text, skipping comments and malformed lines.
    pub(super) fn parse(text: &str) -> Self {
        let lines = text.lines().filter(|line| !line.starts_with('#'));
        Self(lines.filter_map(Sample::parse).collect())
    }

    pub(super) fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Sample> {
        self.0.iter().filter(move |sample| sample.name == name)
    }

    /// Returns the metric's first value, or `None` if the node does not report this metric.
    pub(super) fn value(&self, name: &str) -> Option<f64> {
        self.all(name).next().map(|sample| sample.value)
    }
}

impl Sample {
    /// Returns a label's value, or an empty string if the sample has no such label.
    pub(super) fn label(&self, name: &str) -> &str {
        self.labels.get(name).map_or("", String::as_str)
    }

    fn parse(line: &str) -> Option<Self> {
        let (series, value) = line.rsplit_once(' ')?;
        let (name, mut rest) = series.split_once('{').unwrap_or((series, ""));
        let mut labels = BTreeMap::new();
        while let Some((label, quoted)) = rest.split_once('=') {
            // The three escape sequences of label values are also valid in JSON, so a JSON parser can read them.
            let mut strings = serde_json::Deserializer::from_str(quoted).into_iter();
            labels.insert(label.trim_start_matches(',').to_owned(), strings.next()?.ok()?);
            rest = &quoted[strings.byte_offset()..];
        }
        Some(Self {
            name: name.to_owned(),
            labels,
            value: value.parse().ok()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_keep_their_commas_quotes_and_spaces() {
        let metrics = Metrics::parse("# HELP a 1\na -1.5\nb{x=\"1, y=\\\"2\\\" }\",z=\"\"} 3\nnonsense\n");
        assert_eq!(
            (metrics.0.len(), metrics.value("a"), metrics.value("c")),
            (2, Some(-1.5), None)
        );
        let sample = metrics.all("b").next().expect("it was parsed");
        assert_eq!((sample.label("x"), sample.labels.len()), ("1, y=\"2\" }", 2));
    }
}
