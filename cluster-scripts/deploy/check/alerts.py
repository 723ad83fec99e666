"""Checks the alerts against real nodes and the documentation. Each metric must exist on `/metrics`, each runbook must be
a section of docs/OPERATIONS.md, and each alert must appear in docs/operations/alarms.md and in alerts-test.yaml.

    alerts.py PORT PORT PORT
"""

import re
import sys

import proxies
import web
from local_nodes import until

# Metrics that the test nodes do not export: Prometheus creates `up`, one needs LiveKit, and the others need TLS.
NOT_HERE = {
    "up",
    "quorate_livekit_failing",
    "quorate_tls_certificate_expires_timestamp_seconds",
    "quorate_tls_certificate_warning_seconds",
    "quorate_tls_files_rejected",
}
# This one exists only after a command was skipped.
NOT_HERE.add("quorate_commands_skipped_last_day")


def anchors(markdown):
    """Returns the anchors that GitHub generates for the headings."""
    headings = re.findall(r"^#+ (.*)$", markdown, re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).strip().replace(" ", "-") for heading in headings}


def metrics(ports):
    return "".join(web.Client(port).ask("GET", "/metrics")[1] for port in ports)


def main(*ports):
    rules = (proxies.DEPLOY / "alerts.yaml").read_text()
    tests = (proxies.DEPLOY / "alerts-test.yaml").read_text()
    docs = proxies.DEPLOY.parent.parent / "docs"
    manual = (docs / "OPERATIONS.md").read_text()

    until(lambda: "quorate_state_differs{" in metrics(ports), "the nodes have compared their data", web.TIMEOUT_S)
    until(lambda: "quorate_backup_every_seconds{" in metrics(ports), "the nodes know of a backup", web.TIMEOUT_S)
    until(lambda: "quorate_backup_failing{" in metrics(ports), "the nodes know of the schedule", web.TIMEOUT_S)
    shown = set(re.findall(r"^(\w+)", metrics(ports), re.MULTILINE))
    named = set(re.findall(r"\b(?:quorate|process)_\w+", rules)) | {"up"}
    alerts = re.findall(r"- alert: (\w+)", rules)
    runbooks = re.findall(r"runbook: '(.*)'", rules)
    known = {f"OPERATIONS.md#{anchor}" for anchor in anchors(manual)}
    table = (docs / "operations/alarms.md").read_text()

    wrong = [f"no node has the metric {name}" for name in sorted(named - shown - NOT_HERE)]
    wrong += [f"there is no {runbook}" for runbook in runbooks if runbook not in known]
    wrong += [f"the chapter Alarms does not say what to do about {alert}" for alert in alerts if f"`{alert}`" not in table]
    wrong += [f"alerts-test.yaml does not test {alert}" for alert in alerts if f"alertname: {alert}\n" not in tests]
    wrong += [f"there is no alert {name}" for name in re.findall(r"`(Quorate\w+)`", table) if name not in alerts]
    assert len(runbooks) == len(alerts) > 0, "an alert has no runbook"
    assert not wrong, "\n".join(wrong)
    print(f"{len(alerts)} alerts use {len(named)} metrics, and each has a runbook")


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
