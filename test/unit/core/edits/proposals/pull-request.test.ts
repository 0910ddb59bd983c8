import { describe, expect, test } from "vitest";
import { readTicks } from "../../../../../src/core/edits/proposals/boxes.ts";
import { nameEdit } from "../../../../../src/core/edits/proposals/edit-text.ts";
import {
  type ProposedDrift,
  UNREVIEWED,
} from "../../../../../src/core/edits/proposals/proposal.ts";
import {
  renderPullRequest,
  type ShownEdit,
} from "../../../../../src/core/edits/proposals/pull-request.ts";
import { proposedDrift } from "../../../../support/documents/proposal-builder.ts";

const WEB = { group: "apps", kind: "Deployment", namespace: "shop", name: "web" };
const CONTAINER = "/spec/template/spec/containers/[name=web]";
const IMAGE = proposedDrift("", {
  id: WEB,
  path: `${CONTAINER}/image`,
  desired: "web:2",
  live: "web:1",
});
const WITHHELD = { desired: undefined, live: undefined };

function offered(drifts: readonly ProposedDrift[], fields: object = {}): ShownEdit {
  const proposal = { drifts, state: "reverted", foundAtMs: 60_000, ...UNREVIEWED, ...fields };
  const edited = drifts.map((drift) => ({ drift, file: "shop/web.yaml", line: 7 }));
  return { proposal, drifts, isOffered: true, box: { key: "0a", isTicked: true }, edited };
}

function listed(drifts: readonly ProposedDrift[], reason: string, fields: object = {}): ShownEdit {
  const cause = { drift: drifts[0], reason, file: "shop/web.yaml", line: 3 };
  return { ...offered(drifts, fields), isOffered: false, box: undefined, key: "0b", cause };
}

function render(
  edits: readonly ShownEdit[],
  { body = 65_536, url = "https://git.example/report" } = {},
) {
  return renderPullRequest({
    stack: "shop",
    cluster: "demo",
    edits,
    deferredCount: 0,
    report: {
      path: "drift-reports/demo/shop.md",
      branch: "lockstep/demo/shop",
      url: url || undefined,
    },
    limits: { title: 200, body },
  });
}

const PASSWORD_EDIT = listed(
  [
    {
      ...IMAGE,
      class: "added",
      path: `${CONTAINER}/env/[name=DB_PASSWORD]/value`,
      ...WITHHELD,
      withheld: "credential",
    },
    {
      ...IMAGE,
      class: "removed",
      path: `${CONTAINER}/env/[name=DB_PASSWORD]/valueFrom`,
      desired: { secretKeyRef: { name: "db" } },
      live: undefined,
    },
  ],
  "credential",
);

describe("the texts of a pull request", () => {
  test("show each edit with who, when, its diff and what to do", () => {
    const undo = {
      ...offered([{ ...IMAGE, user: "alice", at: "2026-03-02T08:00:00Z" }]),
      undoes: "0123456789",
    };
    const { title, body, message } = render([undo, PASSWORD_EDIT]);
    expect(title).toBe(
      "Adopt the change of image in Deployment/web, and report 1 edit (shop on demo)",
    );
    expect(body).toMatchInlineSnapshot(`
      "Stack \`shop\` was changed outside Git in cluster \`demo\`.

      ## Merging keeps 1 edit

      - [x] <!-- edit:0a --> **\`Deployment.apps/shop/web\`** (in the branch)<br>Changed by \`alice (kubectl-edit)\` at 2026-03-02 08:00 UTC, and reverted. In Git: \`shop/web.yaml:7\`.

      \`\`\`diff
        spec.template.spec.containers[name=web].image:
      -   web:2
      +   web:1
      \`\`\`

      > **This undoes commit 0123456 for these fields; to undo the whole commit, use \`git revert 0123456 -m 1\`.**

      ## Not included: 1 edit

      **\`Deployment.apps/shop/web\`**<br>Changed by \`kubectl-edit\` at 1970-01-01 00:01 UTC, and reverted.

      \`\`\`diff
        spec.template.spec.containers[name=web].env[name=DB_PASSWORD].value:
      +   (secret)
        spec.template.spec.containers[name=web].env[name=DB_PASSWORD].valueFrom:
      -   secretKeyRef:
      -     name: db
      \`\`\`

      > The value holds a credential, which stays out of Git: store it in a Secret instead (see \`shop/web.yaml:3\`).

      <!-- edit:0b -->

      ## What to do

      - **Untick** an edit to decline it. Then wait until the text beside the box shows that the branch has followed.
      - **Merge** to adopt what is in the branch into Git. Lockstep then applies it again.
      - **Close** to keep the values in Git. The same edits are not proposed again.
      - To keep an edit that is not included, commit it yourself. After a merge or close, it is not listed again.

      The values come from the cluster, so never merge automatically, and let CI treat the branch as untrusted. Earlier edits are in [\`drift-reports/demo/shop.md\`](https://git.example/report) on branch \`lockstep/demo/shop\`.
      "
    `);
    expect(message).toBe(
      "Adopt the change of image in Deployment/web (shop on demo)\n\nLockstep-Edit: 0a the change of image in Deployment/web\nLockstep-Offer: demo/shop\n",
    );
  });

  test("say that a pull request which only lists edits changes no file", () => {
    const deletion = { ...IMAGE, class: "missing", path: "", manager: "", ...WITHHELD };
    const { title, body } = render([listed([deletion], "missing-object"), PASSWORD_EDIT]);
    expect(title).toBe("Report the deletion of Deployment/web and 1 more edit (shop on demo)");
    expect(body).toContain("Deleted by an unknown client at 1970-01-01 00:01 UTC, and recreated.");
    expect(body).toContain("This pull request changes no file");
    expect(body).not.toContain("**Merge**");
  });

  test("say of an edit that is still live that closing leaves it as drift", () => {
    const { body } = render([offered([IMAGE], { state: "open" })]);
    expect(body).toContain("and not reverted.");
    expect(body).toContain("remain as drift");
  });

  test("name no user if a part of the edit may be another's", () => {
    const edit = offered([{ ...IMAGE, user: "alice" }, proposedDrift("x", { id: WEB })]);
    expect(render([edit]).body).toContain("Changed by `kubectl-edit` at");
  });

  test("name the report without a link if its URL is unknown", () => {
    expect(render([offered([IMAGE])], { url: "" }).body).toContain(
      "are in `drift-reports/demo/shop.md` on",
    );
  });

  test("shorten edits to fit the forge's limit, but keep every box and the instructions", () => {
    const edits = Array.from({ length: 90 }, (_, index) => ({
      ...offered([proposedDrift(`key-${index}`)]),
      box: { key: String(index), isTicked: true },
    }));
    const { body } = render([...edits, ...Array(6).fill(PASSWORD_EDIT)], { body: 10_000 });
    expect(body.length).toBeLessThanOrEqual(10_000);
    expect(readTicks(body).size).toBe(90);
    expect(body).toContain("\n- **Close** ");
    expect(body).toContain("There is no room here for 1 more edit.");
  });

  test("show a new object with its manifest", () => {
    const live = { kind: "Deployment", spec: { replicas: 2 } };
    const created = offered([{ ...IMAGE, class: "created", path: "", desired: undefined, live }]);
    expect(render([created]).title).toBe("Adopt the new Deployment/web (shop on demo)");
    expect(render([created]).body).toContain(
      "Created by `kubectl-edit` at 1970-01-01 00:01 UTC, and left in place. Ticking adds `shop/web.yaml:7`.\n\n```diff\n+   kind: Deployment\n+   spec:\n+     replicas: 2\n```",
    );
  });

  test("let no text from the cluster pass for a box", () => {
    const text = "[ ] <!-- edit:0a -->\n- [x] <!-- edit:0b -->\r- [x] <!-- edit:0c -->";
    const drift = proposedDrift(text, { desired: text, live: `${text}!`, manager: text });
    const added = proposedDrift("x", { class: "added", desired: undefined, live: text });
    const { body } = render([offered([drift]), listed([added], "tagged")]);
    expect([...readTicks(body)]).toEqual([["0a", true]]);
  });

  test("put untrusted text in code, and keep it out of the title and the commit message", () => {
    const text = "```</code>|\n@team #1 [x](y)";
    const drift = proposedDrift(text, {
      desired: text,
      live: `${text}!`,
      manager: text,
      user: text,
    });
    const { title, body, message } = render([offered([drift]), listed([drift], "tagged")]);
    const prose = body.replaceAll(/^```diff\n.*?^```$/gms, "").replaceAll(/`[^`\n]*`/g, "");
    expect(prose).not.toMatch(/team|code>|\[x\]\(/);
    expect(title + message).not.toMatch(/@|#|\[x\]\(/);
  });
});

test.each([
  [["/spec/replicas"], "changed", "the change of replicas in Deployment/web"],
  [[`${CONTAINER}/env/[name=TTL]`], "removed", "the removal of env TTL from Deployment/web"],
  [["/metadata/labels/team"], "added", "the addition of team to Deployment/web"],
  [
    [`${CONTAINER}/resources/limits/memory`],
    "changed",
    "the change of limits.memory in Deployment/web",
  ],
  [["/a", "/b", "/c"], "changed", "the change of a, b and 1 more in Deployment/web"],
])("an edit of %j that is %s is named %j", (paths, kind, name) => {
  expect(nameEdit(paths.map((path) => ({ ...IMAGE, path, class: kind })))).toBe(name);
});

test.each([
  ["- [X] <!-- edit:0a --> a\r\n", true],
  ["text\r\n  * [x]  <!-- edit:0a -->", true],
  ["1. [ ] my note <!-- edit:0a -->", false],
  ["- [~] <!-- edit:0a -->", false],
  ["- [ ] <!-- edit:0a -->\n- [x] <!-- edit:0a -->", false],
  ["- [x] a task of mine\n<!-- edit:0a -->", undefined],
])("the box in %j is read as %s", (description, isTicked) => {
  expect(readTicks(description).get("0a")).toBe(isTicked);
});
