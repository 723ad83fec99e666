"""Asks a real Prometheus, which watches nodes under load, each query of the dashboard. Each must return a number.

    dashboard.py BINARY FOLDER PORT PORT PORT
"""

import contextlib
import json
import math
import pathlib
import re
import sys
import urllib.parse

import proxies
import web
from local_nodes import Process, free_port, until

VARIABLES = {"$job": "quorate", "$instance": ".*", "$__rate_interval": "10s", "$__range": "1m"}
READY_TIMEOUT_S = 60


def queries():
    """Yields the title of each panel and variable with each of its queries, and the labels that it needs."""
    dashboard = json.loads((proxies.DEPLOY / "dashboard.json").read_text())
    for variable in dashboard["templating"]["list"]:
        if found := re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]):
            yield variable["name"], found[1], [found[2]]
    for panel in dashboard["panels"]:
        for target in panel.get("targets", []):
            yield panel["title"], target["expr"], re.findall(r"{{(\w+)}}", target.get("legendFormat", ""))


def problem(port, query, labels):
    """Returns what is wrong with the answer to a query, or None."""
    for name, value in VARIABLES.items():
        query = query.replace(name, value)
    status, answer = web.Client(port).ask("GET", "/api/v1/query?" + urllib.parse.urlencode({"query": query}))
    if status != 200:
        return answer
    series = [one for one in answer["data"]["result"] if math.isfinite(float(one["value"][1]))]
    if not series:
        return "no number"
    return next((f"no label {label}" for label in labels for one in series if label not in one["metric"]), None)


def main(binary, folder, *ports):
    folder, port = pathlib.Path(folder), free_port()
    job = {"job_name": "quorate", "static_configs": [{"targets": [f"127.0.0.1:{node}" for node in ports]}]}
    (folder / "prometheus.yml").write_text(json.dumps({"global": {"scrape_interval": "1s"}, "scrape_configs": [job]}))
    prometheus = [
        "prometheus",
        f"--config.file={folder}/prometheus.yml",
        f"--storage.tsdb.path={folder}/data",
        f"--web.listen-address=127.0.0.1:{port}",
    ]
    endpoints = ",".join(f"http://127.0.0.1:{node}" for node in ports)
    load = [binary, "bench", "send", "--rate", "50", "--duration", f"{READY_TIMEOUT_S}s", "--endpoints", endpoints]
    wrong = ["Prometheus does not answer"]

    def all_answered():
        with contextlib.suppress(OSError):
            wrong[:] = [f"{title}: {why}" for title, *query in queries() if (why := problem(port, *query))]
        return not wrong

    with Process(prometheus, folder / "prometheus.log"), Process(load, folder / "load.log"):
        try:
            until(all_answered, "each query returns a number", READY_TIMEOUT_S)
        finally:
            print(*wrong, sep="\n")
    print(f"Prometheus answers all {len(list(queries()))} queries of the dashboard")


if __name__ == "__main__":
    main(*sys.argv[1:])
