// Signs in a Matrix app that shows a code. The nodes learn who asks only from the app's next poll, so this view waits.

import { QuorateError } from "@quorate/client";
import { fieldValue } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { failureText } from "../account/methods.js";
import { Card } from "../setup/card.js";
import { Approval, Finished, SignedInAs } from "./approval.js";
import { Entrance } from "./entrance.js";
import { matrix } from "./requests.js";
import { oauthTexts } from "./texts.js";

const LOOK_INTERVAL_MS = 1000;
/** After this many looks, the view gives up. An app that was told to slow down may poll every few seconds. */
const LOOKS_MAX = 30;

interface Request {
  code: string;
  device: string;
  name: string | null;
  host: string | null;
}

const pathOf = (code: string) => `oauth/user_code?${new URLSearchParams({ code }).toString()}`;
const advance = (code: string, step: "enter" | "allow" | "deny") => matrix("POST", `${pathOf(code)}&step=${step}`);

function problemOf(error: unknown): string {
  const texts = oauthTexts();
  const known: Partial<Record<number, string>> = {
    400: texts.mistypedCode,
    404: texts.endedCode,
    429: texts.tooManyCodes,
  };
  return (error instanceof QuorateError ? known[error.status] : undefined) ?? failureText(error);
}

/** `link` is a query, which may hold the code. */
export function DeviceView({ link, notice }: { link: string; notice: string }): VNode {
  return (
    <Entrance notice={notice} welcome={oauthTexts().signInFirst} isForApp>
      <Steps given={new URLSearchParams(link).get("code") ?? ""} />
    </Entrance>
  );
}

function Steps({ given }: { given: string }): VNode {
  const texts = oauthTexts();
  // The code that the nodes have taken, while the app has not polled with it.
  const [awaited, setAwaited] = useState<string>();
  const [request, setRequest] = useState<Request>();
  const [problem, setProblem] = useState("");
  const [isDenied, setIsDenied] = useState(false);
  const fail = (text: string) => {
    setProblem(text);
    setAwaited(undefined);
    setRequest(undefined);
  };

  useEffect(() => {
    if (awaited === undefined) {
      return undefined;
    }
    let isCurrent = true;
    const look = async () => {
      for (let looks = 0; looks < LOOKS_MAX && isCurrent; looks++) {
        const found = await matrix<{ request: Request | null }>("GET", pathOf(awaited));
        if (found.request) {
          return found.request;
        }
        await new Promise((resolve) => setTimeout(resolve, LOOK_INTERVAL_MS));
      }
      return texts.noDeviceAsks;
    };
    void look()
      .catch(problemOf)
      .then((found) => {
        if (isCurrent && typeof found === "string") {
          fail(found);
        } else if (isCurrent && typeof found !== "string") {
          setAwaited(undefined);
          setRequest(found);
          // A confirmation at the company's login loads this address again.
          history.replaceState(history.state, "", `#link-device=code=${found.code}`);
        }
      });
    return () => {
      isCurrent = false;
    };
  }, [awaited]);

  if (isDenied) {
    return (
      <Card key="denied" title={texts.deviceDenied}>
        <a href="#/">{texts.openChat}</a>
      </Card>
    );
  }
  if (request) {
    const deny = () => {
      advance(request.code, "deny").then(
        () => {
          setIsDenied(true);
        },
        (error: unknown) => {
          fail(problemOf(error));
        },
      );
    };
    const allow = () =>
      advance(request.code, "allow").catch((error: unknown) => {
        if (error instanceof QuorateError && error.status === 404) {
          fail(texts.endedCode);
        }
        throw error;
      });
    const finished = <Finished title={texts.deviceAllowed} />;
    return (
      <Approval title={texts.deviceConsent} label={texts.allow} work={allow} cancel={deny} finished={finished}>
        <div>
          <strong>{texts.onlyOwnCodes}</strong>
        </div>
        <div>
          {texts.deviceShows} <strong>{request.code}</strong>
        </div>
        <p>
          {texts.deviceClaims} <bdi>{request.name}</bdi> (<bdi>{request.host}</bdi>)
        </p>
        <p>
          {texts.deviceId} <bdi>{request.device}</bdi>
        </p>
        <p>{texts.rights}</p>
        <p>{texts.limits}</p>
      </Approval>
    );
  }
  const submit = (form: HTMLFormElement) => {
    const code = fieldValue(form, "code");
    setProblem("");
    advance(code, "enter").then(
      () => {
        setAwaited(code);
      },
      (error: unknown) => {
        fail(problemOf(error));
      },
    );
  };
  return (
    <Card title={texts.deviceTitle} onSubmit={submit}>
      <p>{texts.enterCode}</p>
      <label>
        {texts.deviceCode}
        <input
          name="code"
          defaultValue={given}
          required
          autocomplete="off"
          autocapitalize="characters"
          spellcheck={false}
        />
      </label>
      <p>{texts.onlyOwnCodes}</p>
      <p class="qr-problem" role="alert">
        {problem}
      </p>
      <p role="status">{awaited === undefined ? "" : texts.waitingForDevice}</p>
      <button class="qr-main" type="submit">
        {texts.next}
      </button>
      <SignedInAs label={texts.otherAccount} />
    </Card>
  );
}
