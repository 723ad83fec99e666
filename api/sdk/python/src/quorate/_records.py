"""The JSON values of a collection, by key."""

import asyncio
from collections.abc import AsyncGenerator, Callable
from copy import copy
from time import monotonic
from typing import Any, cast

from . import models
from ._api import Api, present
from ._errors import QuorateError
from ._nodes import backoff_s
from ._paths import segment


class AsyncRecords:
    def __init__(self, api: Api, collection: str) -> None:
        self._api = api
        self._collection = f"/v1/records/{segment(collection)}"

    async def get(self, key: str) -> models.Record | None:
        try:
            return cast(models.Record, await self._api.call("GET", self._path(key)))
        except QuorateError as error:
            if error.code == "not_found":
                return None
            raise

    async def put(self, key: str, value: Any, *, rev: int | None = None, ttl_ms: int | None = None) -> models.Record:
        """Writes a record. With `rev`, raises `precondition_failed` unless the record has it; 0 means no record."""
        body = {"value": value, **present(ttl_ms=ttl_ms)}
        return cast(models.Record, await self._api.call("PUT", self._path(key), body, headers=_precondition(rev)))

    async def delete(self, key: str, *, rev: int | None = None) -> None:
        await self._api.call("DELETE", self._path(key), headers=_precondition(rev))

    async def update(self, key: str, change: Callable[[Any], Any], *, ttl_ms: int | None = None) -> models.Record:
        """Writes `change(value)`, where the value of a missing record is None.

        After a conflict it starts over, until the client's deadline. So `change` may run many times. It must not block.
        """
        records = copy(self)
        records._api = self._api.for_present_user()
        deadline, conflicts = monotonic() + self._api.deadline_s, 0
        while True:
            record = await records.get(key)
            value, rev = (record["value"], record["rev"]) if record else (None, 0)
            try:
                return await records.put(key, change(value), rev=rev, ttl_ms=ttl_ms)
            except QuorateError as error:
                if error.code != "precondition_failed" or monotonic() >= deadline:
                    raise
            await asyncio.sleep(backoff_s(conflicts))
            conflicts += 1

    def list(self, prefix: str = "") -> AsyncGenerator[models.Record, None]:
        """Yields the records in the order of their keys."""
        return self._api.pages(self._collection, "records", {"prefix": prefix or None})

    def unchanged(self, key: str, record: models.Record | None) -> models.TxnCondition:
        """Returns the condition of a transaction that the record is still as `get` returned it."""
        return {"path": self._path(key), "rev": record["rev"]} if record else {"path": self._path(key), "absent": True}

    def to_put(self, key: str, value: Any, *, ttl_ms: int | None = None) -> models.TxnOperation:
        """Returns the operation of a transaction that writes the record."""
        return {"method": "PUT", "path": self._path(key), "body": {"value": value, **present(ttl_ms=ttl_ms)}}

    def to_delete(self, key: str) -> models.TxnOperation:
        """Returns the operation of a transaction that deletes the record."""
        return {"method": "DELETE", "path": self._path(key)}

    def _path(self, key: str) -> str:
        return f"{self._collection}/{segment(key)}"


def _precondition(rev: int | None) -> dict[str, str]:
    return {} if rev is None else {"if-match": f'"{rev}"'} if rev else {"if-none-match": "*"}
