"""The event `press`. The unions of events in `models` do not list it, because programs may rely on their choices."""

from typing import Any, cast

from . import models


def press_of(
    event: models.Event | models.BusChange | models.Delivery | models.DeadLetter | models.HookEvent,
) -> models.Press | None:
    """Returns the press that an event reports. Returns None for any other event, and for a press that is gone."""
    fields = cast(dict[str, Any], event)
    is_press = fields.get("event", fields.get("type")) == "press" and not fields.get("gone")
    return cast(models.Press, fields["data"]) if is_press else None
