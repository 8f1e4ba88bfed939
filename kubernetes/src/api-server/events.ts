/** Builds Kubernetes Events, as shown by `kubectl describe`. */
import { createHash } from 'node:crypto'
import type { KubeObject, ObjectKind } from './objects.ts'

/** Where they are. */
export const EVENTS: ObjectKind = {
  apiVersion: 'v1',
  kind: 'Event',
  plural: 'events',
  namespaced: true,
}

/** An event to record on an object. */
export interface ObjectEvent {
  /** About which object; its `kind` and `apiVersion` have to be set. */
  readonly object: KubeObject
  readonly type: 'Normal' | 'Warning'
  /** One word in CamelCase. */
  readonly reason: string
  /** A sentence with numbers and what helps. */
  readonly message: string
}

/**
 * Builds an Event object. Repeating a reason for the same object updates the time of the same
 * event, so that a lasting problem does not flood the list.
 */
export function buildEvent(
  { message, object, reason, type }: ObjectEvent,
  now: number,
): KubeObject {
  const { name, namespace = 'default', uid = '' } = object.metadata
  const { apiVersion, kind } = object
  const time = `${new Date(now).toISOString().slice(0, 19)}Z`
  const same = createHash('sha256').update(`${uid}/${kind}/${reason}`).digest('hex').slice(0, 16)
  const event = {
    metadata: { name: `${name.slice(0, 200)}.${same}`, namespace },
    involvedObject: { apiVersion, kind, name, namespace: object.metadata.namespace, uid },
    type,
    reason,
    message: message.slice(0, 1_024),
    count: 1,
    lastTimestamp: time,
    source: { component: 'keelson' },
  }

  return event
}
