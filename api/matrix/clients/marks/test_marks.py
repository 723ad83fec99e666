"""Plays random actions through both APIs, with a unique mark in every text and file. Then it reads everything.

A LEAK is a mark that the reader must not know. MISSING is a mark that the reader must find. A GAP is something that
the test itself has missed. QUORATE_MARKS_SEEDS=7,8 chooses the seeds.
"""

import os
from random import Random

import pytest

from integrations import Recorder
from marks.actions import Actions
from marks.deliveries import Deliveries
from marks.findings import Findings
from marks.model import Model
from marks.node import IS_LONG, running_node
from marks.readers import Readers

DEFAULT_SEEDS = "1,2,3,4,5" if IS_LONG else "1"


@pytest.mark.parametrize("seed", os.environ.get("QUORATE_MARKS_SEEDS", DEFAULT_SEEDS).split(","))
def test_users_know_only_the_marks_that_they_may(seed, tmp_path):
    model = Model(Random(seed))
    findings = Findings(model)
    try:
        with Recorder() as recorder, running_node(tmp_path) as node:
            run(node, model, findings, Deliveries(node, recorder))
    finally:
        # pytest shows this only after a failure.
        print(*findings.log, f"Repeat it with QUORATE_MARKS_SEEDS={seed}", findings.report(), sep="\n")
    if findings.violations:
        pytest.fail("\n".join([f"seed {seed}:", *sorted(findings.violations)]), pytrace=False)


def run(node, model, findings, deliveries):
    actions = Actions(node, model, findings, deliveries)
    readers = Readers(node, model, findings)
    actions.play()
    last_messages = actions.last_messages()
    for user in ["root", *model.users]:
        deliveries.wait_for(user, last_messages[model.rooms[-1]])
        readers.read_all(user, last_messages)
    deliveries.check(findings)

    # This search must find the marks that the next one must not find.
    readers.search_disk(is_erased=False)
    actions.remove_in_bulk()
    actions.erase_users()
    actions.begin_disk_erasure()
    last_messages = actions.last_messages()
    for user in ["root", *(model.users if IS_LONG else ["ada"])]:
        readers.read_all(user, last_messages)
    actions.finish_disk_erasure()
    readers.search_disk(is_erased=True)

    deliveries.check(findings)
    readers.check_routes()
    accepted = {mark.kind for mark in model.marks if not mark.refused} | {"name in an invitation"}
    findings.add_gap("the node accepted no write of this kind", {mark.kind for mark in model.marks} - accepted)
