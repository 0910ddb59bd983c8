import { readFile, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { SourceError } from "../../../src/core/model/base/errors.ts";
import {
  makeServedFixture,
  type OpenOptions,
  type ServedFixture,
} from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import { type GitServer, startGitServer } from "../../support/git/git-server.ts";
import { BRANCH, reportChange } from "../../support/git/report-branch.ts";
import { errorOf, readFileAt } from "../../support/git/source-helpers.ts";
import { ENVIRONMENT } from "../../support/real/environment.ts";

const token = "a-token-for-one-origin";

let fixture: ServedFixture;
/** Serves the same repositories at another origin, to anyone. */
let other: GitServer;
let caFile: string;
let otherLogins: (string | undefined)[];

beforeAll(async () => {
  fixture = await makeServedFixture({ token });
  other = await startGitServer({ root: fixture.root });
  other.intercept = ({ headers }) => {
    otherLogins.push(headers.authorization);
    return false;
  };
  caFile = join(fixture.root, "both.pem");
  const pems = [fixture.server, other].map(async (each) => readFile(each.caFile));
  await writeFile(caFile, await Promise.all(pems));
});
beforeEach(() => {
  fixture.server.intercept = () => false;
  fixture.server.requests.splice(0);
  otherLogins = [];
});
afterAll(async () => Promise.all([fixture.close(), other.close()]));

/** Each way to use a server, with the service that gets its last request. */
const USES: readonly {
  readonly name: string;
  readonly service: string;
  readonly use: (url: string, options: OpenOptions, tip: string) => Promise<unknown>;
}[] = [
  {
    name: "a source",
    service: "git-upload-pack",
    use: async (url, options) => {
      const source = fixture.openSource(url, options);
      return readFileAt(source, await source.findTip(), "a");
    },
  },
  {
    name: "a status reader",
    service: "git-upload-pack",
    use: async (url, options) =>
      fixture.openStatusReader(url, options).read({ prefix: "lockstep/", select: (all) => all }),
  },
  {
    name: "a report",
    service: "git-receive-pack",
    use: async (url, options) => fixture.openReportBranch(url, options).commit(reportChange("1")),
  },
  {
    name: "a proposal",
    service: "git-receive-pack",
    use: async (url, options, base) =>
      fixture
        .openProposalBranch(url, options)
        .rebuild({ ...reportChange("1"), base, expected: undefined }),
  },
  {
    name: "a promotion",
    service: "git-receive-pack",
    use: async (url, options, tip) =>
      fixture.openPromotion(url, options).fastForward("production", tip, () => true),
  },
];

function refuse(): never {
  throw new SourceError("forbidden", "not an allowed host");
}

describe.each([
  ["with git", ENVIRONMENT.path],
  ["without git", ""],
])("%s", (_, searchPath) => {
  describe.each(USES)("$name", ({ service, use }) => {
    async function run(options: OpenOptions = {}): Promise<unknown> {
      const { folder, url } = await fixture.makeRepository();
      await git(folder, ["config", "uploadpack.allowFilter", "true"]);
      await commitFiles(folder, { branch: BRANCH, files: { b: "1" } });
      const tip = await commitFiles(folder, { files: { a: "1" } });
      return use(url, { token, searchPath, config: { caFile }, ...options }, tip);
    }

    function redirect(method: string, origin: string): void {
      fixture.server.intercept = (request, response, isFetch) => {
        const path = request.url ?? "";
        // Refs are listed with a POST too, which would end the use before its fetch.
        const isLast = method === "GET" || isFetch || service === "git-receive-pack";
        if (request.method !== method || !path.endsWith(service) || !isLast) return false;
        return Boolean(response.writeHead(307, { location: origin + path }).end());
      };
    }

    describe.each(["GET", "POST"])("whose %s is redirected", (method) => {
      test("sends no credentials to the other origin", async () => {
        redirect(method, other.url);
        await run();
        expect(new Set(otherLogins)).toEqual(new Set([undefined]));
      });

      test("does not contact an origin that is refused", async () => {
        redirect(method, other.url);
        expect(await errorOf(run({ checkRedirect: refuse }))).toMatch(/^forbidden: not an allowed/);
        expect(otherLogins).toEqual([]);
      });

      test("does not fall back to plain HTTP", async () => {
        redirect(method, other.url.replace("https:", "http:"));
        expect(await errorOf(run())).toMatch(/^unreachable: .*refusing a redirect/);
      });
    });

    test("does not contact a host whose address is refused", async () => {
      expect(await errorOf(run({ checkAddresses: refuse }))).toMatch(/^forbidden: not an allowed/);
      expect(fixture.server.requests).toEqual([]);
    });

    test("checks the address before each request", async () => {
      let checkCount = 0;
      await run({
        checkAddresses: async () => {
          checkCount += 1;
          return [{ address: "127.0.0.1", family: 4 }];
        },
      });
      expect(checkCount).toBe(fixture.server.requests.length);
    });
  });
});

test("a local partial clone does not fetch its missing files from its origin", async () => {
  const { folder } = await fixture.makeRepository();
  await git(folder, ["config", "uploadpack.allowFilter", "true"]);
  const tip = await commitFiles(folder, { files: { a: "1" } });
  const origin = `${other.url}/${basename(folder)}`;
  const options = ["--bare", "--filter=blob:none", `--config=http.sslCAInfo=${caFile}`];
  await git(fixture.root, ["clone", ...options, origin, "partial.git"]);
  otherLogins = [];
  const source = fixture.openSource("partial.git");
  expect(await errorOf(readFileAt(source, tip, "a"))).toMatch(/^not-found: /);
  expect(otherLogins).toEqual([]);
});
