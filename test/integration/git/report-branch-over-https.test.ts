import { chmod, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { makeServedFixture, type ServedFixture } from "../../support/git/git-fixture.ts";
import { commitFiles, git } from "../../support/git/git-repository.ts";
import { BRANCH, logOfBranch, reportChange } from "../../support/git/report-branch.ts";
import { errorOf } from "../../support/git/source-helpers.ts";

describe("a report branch over HTTPS", () => {
  let fixture: ServedFixture;
  beforeAll(async () => {
    fixture = await makeServedFixture();
  });
  afterAll(async () => {
    await fixture.close();
  });

  test("a hook's rejection is push-refused, with its message masked, and is not retried", async () => {
    const { folder, url } = await fixture.makeRepository();
    const hook = join(folder, "hooks/pre-receive");
    await writeFile(
      hook,
      "#!/bin/sh\necho 'reports need a ticket, see https://bot:hunter2@wiki/x' >&2\nexit 1\n",
    );
    await chmod(hook, 0o755);
    fixture.server.requests.splice(0);
    const commit = fixture.openReportBranch(url).commit(reportChange("1"));
    expect(await errorOf(commit)).toMatch(
      /^push-refused: .*pre-receive hook declined.*reports need a ticket, see https:\/\/\*\*\*@wiki/,
    );
    const pushes = fixture.server.requests.filter(
      (request) => request.startsWith("POST") && request.endsWith("receive-pack"),
    );
    expect(pushes).toHaveLength(1);
  });

  test("pushes only what is new on a branch with many files", async () => {
    const { folder, url } = await fixture.makeRepository();
    const files = Object.fromEntries(
      Array.from({ length: 500 }, (_, index) => [`d${index % 10}/f${index}`, `text ${index}`]),
    );
    await commitFiles(folder, { branch: BRANCH, files });
    const lengths: number[] = [];
    fixture.server.intercept = (request) => {
      if (request.url?.endsWith("/git-receive-pack") === true) {
        lengths.push(Number(request.headers["content-length"]));
      }
      return false;
    };
    await fixture.openReportBranch(url).commit(reportChange("1"));
    expect(lengths).toHaveLength(1);
    expect(lengths[0]).toBeLessThan(2_000);
    fixture.server.intercept = () => false;
  });

  test("a push whose response is lost is not repeated", async () => {
    const { folder, url } = await fixture.makeRepository();
    const reportBranch = fixture.openReportBranch(url);
    const state = { isCut: false };
    fixture.server.intercept = (request, response) => {
      if (
        request.method !== "POST" ||
        request.url?.endsWith("/git-receive-pack") !== true ||
        state.isCut
      ) {
        return false;
      }
      state.isCut = true;
      response.end = () => response.destroy();
      return false;
    };
    await expect(reportBranch.commit(reportChange("1"))).rejects.toMatchObject({
      code: "unreachable",
    });
    await expect.poll(async () => await git(folder, ["for-each-ref"])).toContain(BRANCH);
    expect(await reportBranch.commit(reportChange("1"))).toBeUndefined();
    expect(await logOfBranch(folder, "%s")).toBe("Report drift");
    fixture.server.intercept = () => false;
  });

  test("a push to a read-only server fails with `forbidden`", async () => {
    const readOnly = await makeServedFixture({ isReadOnly: true });
    const { url } = await readOnly.makeRepository();
    await expect(readOnly.openReportBranch(url).commit(reportChange("1"))).rejects.toMatchObject({
      code: "forbidden",
      retry: "after-change",
    });
    await readOnly.close();
  });
});
