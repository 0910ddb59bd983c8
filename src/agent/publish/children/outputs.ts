import type { StackConfig } from "../../../core/config/agent-config.ts";
import type { OutputMask } from "../../../core/model/masking/output-mask.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { NotificationPort } from "../../../ports/notification-port.ts";
import type { ReportBranchPort } from "../../../ports/report-branch-port.ts";
import { sendToAll } from "../outbox.ts";
import { ChildNotifications } from "./notifications.ts";
import { SharedReportBranch } from "./report-branch.ts";

/** How long a child's request to the report branch waits for those of other children. */
const BATCH_WAIT_MS = 1_000;

/** Where a stack reports to. */
export interface ReportOutputs {
  readonly reportBranch: ReportBranchPort;
  readonly receivers: readonly NotificationPort[];
}

interface SharedOutputs {
  /** The top-level stack's settings that the outputs were opened with, as JSON. */
  settingsKey: string;
  receivers: readonly NotificationPort[];
  readonly branch: SharedReportBranch;
  readonly notifications: ChildNotifications;
  /** What `join` returned to each stack. The shared outputs are closed when none is left. */
  readonly stackOutputs: Set<ReportOutputs>;
}

/** Gives a top-level stack and its descendants one report branch and one set of receivers. */
export class OutputPool {
  readonly #clock: ClockPort;
  readonly #mask: OutputMask;
  readonly #byRoot = new Map<string, SharedOutputs>();

  constructor(clock: ClockPort, mask: OutputMask) {
    this.#mask = mask;
    this.#clock = clock;
  }

  /**
   * Returns the outputs of `stack`. Closing their report branch removes the stack from the pool.
   * @param open Opens the outputs of `root`. It must send no request.
   * @throws {SourceError}
   */
  join(stack: StackConfig, root: StackConfig, open: () => ReportOutputs): ReportOutputs {
    const shared = this.#openOrUpdate(root, open);
    const { branch, notifications, stackOutputs } = shared;
    const isChild = stack.parent !== undefined;
    const waitMs = isChild ? BATCH_WAIT_MS : 0;
    const receiver: NotificationPort = {
      send: async (notification, isObsolete) =>
        isChild
          ? notifications.send(notification, isObsolete)
          : sendToAll(shared.receivers, notification),
      flushBatch: () => notifications.flush(),
      close: async () => undefined,
    };
    const outputs: ReportOutputs = {
      reportBranch: {
        readFiles: async (paths) => branch.readFiles(paths, waitMs),
        commit: async (change) => branch.commit(change, waitMs),
        close: async () => {
          if (!stackOutputs.delete(outputs) || stackOutputs.size > 0) return;
          this.#byRoot.delete(root.name);
          notifications.flush();
          await Promise.all([branch, ...shared.receivers].map(async (each) => each.close()));
        },
      },
      receivers: shared.receivers.length === 0 ? [] : [receiver],
    };
    stackOutputs.add(outputs);
    return outputs;
  }

  #openOrUpdate(root: StackConfig, open: () => ReportOutputs): SharedOutputs {
    const settingsKey = JSON.stringify([root.source, root.reports, root.notifications]);
    const existing = this.#byRoot.get(root.name);
    if (existing?.settingsKey === settingsKey) return existing;
    const { reportBranch, receivers } = open();
    if (existing !== undefined) {
      for (const each of existing.receivers) void each.close();
      existing.branch.replace(reportBranch);
      return Object.assign(existing, { settingsKey, receivers });
    }
    const shared: SharedOutputs = {
      settingsKey,
      receivers,
      branch: new SharedReportBranch(reportBranch, this.#clock, this.#mask),
      notifications: new ChildNotifications(
        root.name,
        this.#clock,
        this.#mask,
        () => shared.receivers,
      ),
      stackOutputs: new Set(),
    };
    this.#byRoot.set(root.name, shared);
    return shared;
  }
}
