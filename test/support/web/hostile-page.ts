import type { PageDocument } from "../../../src/core/report/page-document.ts";
import {
  blockerStatus,
  driftStatus,
  objectStatus,
  stackStatus,
} from "../documents/status-builder.ts";
import { pageEdge, pageStack, passRecord } from "./page-builder.ts";

/** Names and values that look like markup, reverse the text direction, or are very long. */
const HOSTILE_TEXTS = [
  '<img src=x onerror="window.hacked=1">',
  "</script><script>window.hacked=1</script>",
  '" onfocus="window.hacked=1" autofocus x="',
  "\u202Egnp.exe\u202C \u200Bzero\u200Dwidth\u2066",
  "A".repeat(10_000),
  "javascript:window.hacked=1",
  "{{constructor.constructor('window.hacked=1')()}}",
  "&lt;b&gt;&amp;\u0000\uD800",
] as const;

export function hostilePage(): PageDocument {
  const stacks = HOSTILE_TEXTS.map((hostileText) => {
    const objects = [
      objectStatus(hostileText, {
        phase: "Stalled",
        version: { declared: hostileText, running: [hostileText] },
        conditions: [{ type: "Drifted", since: hostileText, message: hostileText }],
        blockers: [
          blockerStatus(hostileText, {
            want: hostileText,
            have: hostileText,
            reason: hostileText,
            gate: hostileText,
            origin: hostileText,
            since: hostileText,
          }),
        ],
        cause: { pod: hostileText, reason: hostileText, message: hostileText },
        takesOver: [hostileText],
        appliedRevision: hostileText,
      }),
      objectStatus(`ConfigMap/${hostileText}/${hostileText}`),
    ];
    const status = stackStatus({
      name: hostileText,
      revision: hostileText,
      tip: hostileText,
      objects,
      drift: [
        driftStatus(hostileText, {
          path: hostileText,
          manager: hostileText,
          operation: hostileText,
          at: hostileText,
          action: hostileText,
          attribution: hostileText,
          live: hostileText,
          desired: hostileText,
        }),
      ],
      fights: [
        {
          id: hostileText,
          path: hostileText,
          managers: [hostileText],
          count: 1,
          first: hostileText,
          last: hostileText,
          contested: true,
          nextRevertAt: hostileText,
        },
      ],
      problems: [{ where: hostileText, what: hostileText, expected: hostileText }],
      refusals: [{ id: hostileText, code: hostileText, message: hostileText }],
      cycles: [[hostileText]],
      orphans: [{ id: hostileText, action: hostileText, reason: hostileText }],
      lints: [{ where: hostileText, what: hostileText }],
    });
    return pageStack(status, {
      source: { url: hostileText, branch: hostileText, path: hostileText },
      lastPassAt: hostileText,
      edges: [pageEdge(hostileText, hostileText, hostileText, hostileText)],
      passes: [
        passRecord({
          at: hostileText,
          revision: hostileText,
          steps: [{ id: hostileText, done: "created" }],
        }),
      ],
    });
  });
  return { cluster: HOSTILE_TEXTS[0], stacks };
}
