/** Tells which apps are kept closed because they have left a security group. */
import type { KubeObject } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'
import { appKind, SDN_GROUP } from './definition.ts'

/** The kind of security groups. */
export const SECURITY_GROUPS = appKind('SecurityGroup', 'securitygroups', SDN_GROUP)
/** On a stand-in group, with the UID of the app that it keeps closed. */
export const CLOSED_APP_LABEL = 'keelson.io/closed-app'

interface Group extends KubeObject {
  readonly spec: {
    readonly attachments?: readonly { readonly kind: string; readonly name: string }[]
    readonly ingress?: readonly object[]
    readonly egress?: readonly object[]
  }
}

/** The app that a stand-in keeps closed. */
export interface ClosedApp {
  readonly kind: string
  readonly name: string
  readonly uid: string
  readonly directions: readonly ('egress' | 'ingress')[]
}

/** Undefined for an ordinary group, and for a stand-in that a user has given rules of their own. */
export function appClosedBy({ metadata, spec }: Group): ClosedApp | undefined {
  const uid = metadata.labels?.[CLOSED_APP_LABEL]
  const [app] = spec.attachments ?? []
  if (!uid || !app) return undefined

  const directions = (['ingress', 'egress'] as const).filter((one) => spec[one]?.length)
  const rules = directions.flatMap((one) => spec[one] ?? [])
  const allowsNothing = rules.length > 0 && rules.every((rule) => Object.keys(rule).length === 0)
  return allowsNothing ? { kind: app.kind, name: app.name, uid, directions } : undefined
}

/** The closed apps of one kind. */
export interface ClosedApps {
  warningsOf(app: KubeObject): readonly string[]
  /** Calls the listener with the key of an app. */
  onChange(listen: (key: string) => void): void
}

/** Begins to watch. It never waits for the list of groups, which another server may refuse. */
export function watchClosedApps(
  { objects }: Pick<ControllerContext, 'objects'>,
  kind: string,
): ClosedApps {
  const groups = objects<Group>(SECURITY_GROUPS)
  /** By the key of the stand-in. */
  const closed = new Map<string, ClosedApp>()

  return {
    warningsOf({ metadata }) {
      const own = [...closed.values()].filter(({ uid }) => uid === metadata.uid)
      if (own.length === 0) return []

      const directions = [...new Set(own.flatMap((one) => one.directions))].sort().reverse()
      return [
        `closed for ${directions.join(' and ')} since it left a security group: to open it, ` +
          "attach it to a new SecurityGroup (one without rules restores the tenant's default isolation)",
      ]
    },
    onChange: (listen) =>
      groups.onChange((key) => {
        const group = groups.all().get(key)
        const [before, after] = [closed.get(key), group && appClosedBy(group)]
        if (after?.kind === kind) closed.set(key, after)
        else closed.delete(key)

        for (const app of [before, after]) {
          if (app?.kind === kind) listen(`${key.split('/')[0]}/${app.name}`)
        }
      }),
  }
}
