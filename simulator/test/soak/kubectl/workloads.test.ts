import { testTranscripts } from "../../../../test/support/kubectl/transcript-tests.ts";

// Replays kubectl sessions that were recorded on a real cluster, and compares the output.
testTranscripts("workloads");
// These transcripts drain the node, so they need their own cluster.
testTranscripts("nodes");
