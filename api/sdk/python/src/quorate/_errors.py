"""The error that calls raise."""

from collections.abc import Mapping
from typing import Any, Literal

import httpx


class QuorateError(Exception):
    """A request was refused, or no node answered in time. Branch on `code`."""

    def __init__(self, problem: Mapping[str, Any], retry_after_ms: int = 0) -> None:
        super().__init__(problem, retry_after_ms)
        self.problem = problem
        """The whole problem document. Some codes add fields, such as `holders` or `oldest`."""
        self.code: str = problem.get("code", "unreachable")
        self.status: int = problem.get("status", 0)
        """The HTTP status, or 0 if no node answered."""
        self.detail: str = problem.get("detail", "")
        self.cause: str | None = problem.get("cause")
        """Distinguishes errors with the same code, for example `quota` and `slow_mode`."""
        self.request_id: str = problem.get("request_id", "")
        self.retryable: bool = problem.get("retryable", True)
        self.outcome: Literal["not_applied", "unknown"] = problem.get("outcome", "not_applied")
        """`unknown` means that the write may have been applied."""
        self.retry_after_ms = retry_after_ms

    def __str__(self) -> str:
        return f"{self.code}: {self.detail}"


def amended(error: QuorateError, **fields: str) -> QuorateError:
    return QuorateError({**error.problem, **fields}, error.retry_after_ms)


def refusal(code: str, status: int, detail: str) -> QuorateError:
    return QuorateError({"code": code, "status": status, "detail": detail, "retryable": False})


def is_temporary(error: QuorateError) -> bool:
    """Returns whether a loop should repeat the call. An error with a cause may last for hours."""
    return error.retryable and error.cause is None


def error_of(response: httpx.Response) -> QuorateError:
    """Parses the problem document, or builds one for the response of a proxy."""
    try:
        problem = response.json()
    except ValueError:
        problem = None
    status = response.status_code
    # Other servers send JSON with a `code` too.
    if not isinstance(problem, dict) or not isinstance(problem.get("code"), str) or problem.get("status") != status:
        problem = {
            "code": "internal" if status >= 500 else "rate_limited" if status == 429 else "bad_request",
            "status": status,
            "detail": f"HTTP status {status}: {response.text[:200].strip()}",
            "retryable": status >= 500 or status in (408, 429),
            "outcome": "unknown" if status >= 500 else "not_applied",
        }
    seconds = response.headers.get("retry-after", "")
    return QuorateError(problem, int(seconds) * 1000 if seconds.isdecimal() else 0)
