"""The user as whom a client acts."""

from .._errors import QuorateError, amended, refusal

Credentials = dict[str, str]


def bearer(token: str) -> Credentials:
    return {"authorization": f"Bearer {token}"}


def user_changed(detail: str) -> QuorateError:
    return amended(refusal("unauthenticated", 401, detail), cause="user_changed")


class Caller:
    """The state that a client shares with its guarded copies. `RenewingCaller` also gets sessions by itself."""

    def __init__(self, credentials: Credentials) -> None:
        self.credentials = credentials
        self.last_write: tuple[int, ...] = ()
        self.user: str | int | None = None
        """The name or id of the user, if the client has signed in."""
        self.user_changes = 0
        """Counts the sign-ins as another user. Work that has begun before one of them must not go on."""

    async def prepare(self, deadline: float) -> None:
        """Waits until `credentials` may be used."""

    def can_replace(self, ended: Credentials) -> bool:
        """Notes that a session has ended. Returns whether `prepare` may give another one."""
        return self.credentials is not ended

    async def sign_in(self, credentials: Credentials, user: str | int) -> None:
        self.user_changes += self.user not in (None, user)
        self.credentials, self.user = credentials, user

    def stop_renewing(self) -> None:
        """Gets no more sessions until the next `sign_in`."""
