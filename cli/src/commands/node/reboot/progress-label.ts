/**
 * Records a reboot in progress as a node label, so that an interrupted command can be resumed, even
 * after the administrator's computer loses power.
 */

/** The label's key. */
export const REBOOT_LABEL = 'reboot.keelson.io/from'

/** The contents of the label. */
export interface RebootMarker {
  /** The node's boot ID before the reboot. */
  readonly bootId: string
  /** When its turn began, in epoch milliseconds. */
  readonly beganAt: number
  /**
   * The remaining scheduling step: "uncordon", or "keep" if the node was already cordoned. A node
   * that is "done" waits for the command's other nodes.
   */
  readonly duty: 'uncordon' | 'keep' | 'done'
}

/** A command interrupted longer ago has expired, so its nodes are rebooted again. */
const LIFE_MS = 86_400_000

/** The label's value: "<boot id>.<seconds>.<duty>". */
export function formatRebootMarker({ beganAt, bootId, duty }: RebootMarker): string {
  return `${bootId}.${Math.floor(beganAt / 1_000)}.${duty}`
}

/**
 * The mark of a node that runs the boot `bootId`; undefined without one. Of a mark that is a day
 * old only what is left to do with scheduling counts.
 */
export function readRebootMarker(
  labels: Readonly<Record<string, string>>,
  bootId: string,
  now: number,
): RebootMarker | undefined {
  const found = /^([\da-f-]+)\.(\d+)\.(uncordon|keep|done)$/.exec(labels[REBOOT_LABEL] ?? '')
  if (!found) return undefined

  const beganAt = Number(found[2]) * 1_000
  const duty = found[3] as RebootMarker['duty']
  if (now - beganAt <= LIFE_MS) return { bootId: found[1]!, beganAt, duty }
  return duty === 'done' ? undefined : { bootId, beganAt, duty }
}
