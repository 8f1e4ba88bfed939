/**
 * What DRBD 9 runs whenever a connection ends. The peer cannot reconnect before it has finished, so
 * it guards the writer's data even if the agent is down or slow.
 */

import { quoteShellWord } from '@keelson/shared/exec'
import type { ResourceConfig } from './driver.ts'
import { dataReplicaCount } from './held-writes.ts'
import { hasSeveralDataPeers } from './sync-source.ts'

/** A file of its own, because drbdadm limits a handler to 255 characters. */
export const DISCONNECTED_SCRIPT: string = `# Written by the agent of Keelson.
replicas=$1 resource=$DRBD_RESOURCE peer=$DRBD_PEER_NODE_ID

# A deliberate disconnect is the agent's, and holds a lock that the commands below need.
[ "$DRBD_CSTATE" = Disconnecting ] && exit 0

status=$(drbdsetup status "$resource")
echo "$status" | grep -q "^$resource role:Primary" || exit 0

# Leaves this peer, and any others that are named, StandAlone until the agent connects them.
keep_out() {
  for id in "$peer" "$@"; do
    drbdsetup disconnect "$resource" "$id" --force=yes
  done >/dev/null 2>&1 &

  # That command returns only after this handler, but it changes the connection's state at once.
  while kill -0 $! && [ "$(drbdsetup cstate "$resource" "$peer")" != Disconnecting ]; do
    sleep 0.1
  done

  exit 0
}

# A writer that has lost its last replica must not resume before the agent holds it.
if echo "$status" | grep -q 'suspended:[^ ]*no-data'; then
  drbdsetup show "$resource" | grep -qE 'allow-remote-read\\s+no;' && exit 0

  keep_out $(drbdsetup events2 --now "$resource" | sed -nE \\
    "/peer-node-id:$peer |:(Connected|StandAlone) /d; s/^exists connection .*peer-node-id:([0-9]+) .*/\\1/p")
fi

# A writer with an incomplete disk would read from a peer that returns with stale data.
echo "$status" | grep -qE ' disk:(Attaching|Inconsistent|Negotiating)' && keep_out
echo "$status" | grep -q ' disk:UpToDate' || exit 0

# A frozen writer may have dropped a new data generation, so it must not resume without a peer.
if echo "$status" | grep -q quorum:no; then
  timeout 2 drbdsetup resource-options "$resource" \\
    --quorum="$replicas" --quorum-minimum-redundancy="$replicas"
fi

# The second field is the generation in which the peer was left behind, or zero.
drbdsetup get-gi "$resource" "$peer" 0 | grep -qE '^[^:]+:0+:' || exit 0
drbdsetup events2 --now --statistics "$resource" |
  grep -q "peer-node-id:$peer .*out-of-sync:[1-9]" || exit 0

# The peer has missed writes of its own generation, so a reconnect would drop their marks. The agent
# notices that when it connects the peer, and resyncs it.
keep_out
`

/** The command that runs the script, or undefined if the writer needs all of its peers anyway. */
export function disconnectedHandler(config: ResourceConfig, script: string): string | undefined {
  if (!hasSeveralDataPeers(config)) return undefined
  return `sh ${quoteShellWord(script)} ${dataReplicaCount(config)}`
}
