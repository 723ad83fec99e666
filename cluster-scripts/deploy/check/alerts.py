"""Holds the alerts against a real node and the documentation: each metric that they name is on `/metrics`, each runbook is
a section of docs/OPERATIONS.md, the table in docs/operations/alarms.md has each alert, and alerts-test.yaml tries each.

    alerts.py PORT PORT PORT
"""

import re
import sys

import proxies
import web

# Prometheus makes the first itself. The others are only on nodes with TLS, which these are not.
NOT_HERE = {"up", "quorate_tls_certificate_expires_timestamp_seconds", "quorate_tls_files_rejected"}


def anchors(markdown):
    """As GitHub makes them of headings."""
    headings = re.findall(r"^#+ (.*)$", markdown, re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).strip().replace(" ", "-") for heading in headings}


def metrics(ports):
    return "".join(web.Client(port).ask("GET", "/metrics")[1] for port in ports)


def main(*ports):
    rules = (proxies.DEPLOY / "alerts.yaml").read_text()
    tests = (proxies.DEPLOY / "alerts-test.yaml").read_text()
    docs = proxies.DEPLOY.parent.parent / "docs"
    manual = (docs / "OPERATIONS.md").read_text()

    web.wait_for("the nodes have compared their data", lambda: "quorate_state_differs{" in metrics(ports))
    web.wait_for("the nodes know of a backup", lambda: "quorate_backup_every_seconds{" in metrics(ports))
    shown = set(re.findall(r"^(\w+)", metrics(ports), re.MULTILINE))
    named = set(re.findall(r"\b(?:quorate|process)_\w+", rules)) | {"up"}
    alerts = re.findall(r"- alert: (\w+)", rules)
    runbooks = re.findall(r"runbook: '(.*)'", rules)
    known = {f"OPERATIONS.md#{anchor}" for anchor in anchors(manual)}
    table = (docs / "operations/alarms.md").read_text()

    wrong = [f"no node has the metric {name}" for name in sorted(named - shown - NOT_HERE)]
    wrong += [f"there is no {runbook}" for runbook in runbooks if runbook not in known]
    wrong += [f"the chapter Alarms does not say what to do about {alert}" for alert in alerts if f"`{alert}`" not in table]
    wrong += [f"alerts-test.yaml does not try {alert}" for alert in alerts if f"alertname: {alert}\n" not in tests]
    wrong += [f"there is no alert {name}" for name in re.findall(r"`(Quorate\w+)`", table) if name not in alerts]
    assert len(runbooks) == len(alerts) > 0, "an alert has no runbook"
    assert not wrong, "\n".join(wrong)
    print(f"{len(alerts)} alerts name {len(named)} metrics, and what to do")


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
