import type { QuorateError } from "@quorate/client";
import type { VNode } from "preact";
import { language } from "../texts.js";

const en = {
  "from:": 'a person: from:ada, from:"Ada Byron", from:me',
  "in:": "a room or a direct chat: in:#general, in:@ada",
  "has:": "has:file, has:image, has:link",
  "before:": "a day: before:2026-01-31, before:today",
  "after:": "a day or a month: after:2026-01",
  "on:": "on:yesterday",
};

const zh: typeof en = {
  "from:": '发送者：from:ada、from:"Ada Byron"、from:me',
  "in:": "聊天室或私聊：in:#general、in:@ada",
  "has:": "文件、图片或链接：has:file、has:image、has:link",
  "before:": "某天之前：before:2026-01-31、before:today",
  "after:": "某天或某月之后：after:2026-01",
  "on:": "当天：on:yesterday",
};

const QUOTE_IT_ZH = "如需搜索这个词本身，请加上引号。";

/** Returns the explanation of a wrong operator in the page's language. The node's own is in English. */
export function operatorProblem({ search, detail }: QuorateError): string {
  if (language.value !== "zh" || !search) {
    return detail;
  }
  const { reason, operator, value, choices = [] } = search;
  const problems: Partial<Record<string, string>> = {
    unknown_person: `没有找到叫 "${value}" 的人。`,
    unknown_room: `没有找到叫 "${value}" 的聊天室。`,
    no_direct_chat: `你和 ${value} 没有私聊。`,
    ambiguous: `"${value}" 有多个匹配项，请改用其中之一：${choices.join(", ")}`,
    bad_value: `${operator}: 后面的内容无效，请参照下面的示例。${QUOTE_IT_ZH}`,
    negation: `搜索无法排除消息。${QUOTE_IT_ZH}`,
    unsupported: `不支持 ${operator}:，请参照下面的示例。${QUOTE_IT_ZH}`,
    repeated: `每次搜索只能使用一个 ${operator}:`,
  };
  return problems[reason] ?? detail;
}

/** Lists the operators that the node reads. A click adds one to the search text. */
export function OperatorHelp({ add }: { add: (operator: string) => void }): VNode {
  return (
    <ul class="operators">
      {Object.entries({ en, zh }[language.value]).map(([operator, about]) => (
        <li key={operator}>
          <button
            type="button"
            onClick={() => {
              add(operator);
            }}
          >
            {operator}
          </button>
          <small>{about}</small>
        </li>
      ))}
    </ul>
  );
}
