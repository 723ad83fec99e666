"""Compares what was read with the model, and collects all violations of a run."""

from collections import defaultdict

from marks.model import WORD


class Findings:
    def __init__(self, model):
        self.model, self.log, self.by_word = model, [], {}
        # The marks that each pair of a user and a route has read in this round, and the routes that ever had a mark.
        self.found, self.routes_with_marks = defaultdict(set), set()
        self.violations = defaultdict(lambda: defaultdict(dict))

    def marks_in(self, data):
        self.by_word |= {mark.word.encode(): mark for mark in self.model.marks[len(self.by_word) :]}
        return [self.by_word[word] for word in dict.fromkeys(WORD.findall(data))]

    def read(self, user, route, data, but=(), is_delivery=False):
        for mark in self.marks_in(data):
            if mark in but or mark in self.found[user, route]:
                continue
            self.found[user, route].add(mark)
            self.routes_with_marks.add(route)
            if not (is_delivery and user in mark.ever) and (why := self.model.why_hidden(user, mark, route)):
                self.add(f"LEAK although {why}", mark, route, user)

    def add(self, what, mark, route, user):
        place = f" in {mark.room.label}" if mark.room else ""
        self.violations[f"{what}: {mark.kind}"][route][f"{mark.word} of {mark.author}{place}, for {user}"] = None

    def add_gap(self, what, names):
        """Notes that the test itself has missed something."""
        for name in names:
            self.violations[f"GAP: {what}"][name] = {}

    def report(self):
        lines = []
        for heading, routes in sorted(self.violations.items()):
            lines.append(heading)
            for route, cases in sorted(routes.items()):
                lines.append(f"    {route}" + (f": {len(cases)}, such as {next(iter(cases))}" if cases else ""))
        return "\n".join(lines)
