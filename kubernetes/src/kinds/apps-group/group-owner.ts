/**
 * Detects whether Keelson or Cozystack serves an API group. Cozystack's APIService takes precedence
 * over CRDs, and its objects must not be touched. Removing it switches the group to Keelson.
 */
import type { KubeObject, ObjectKind } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'

/** Who serves which group. */
const API_SERVICES: ObjectKind = {
  apiVersion: 'apiregistration.k8s.io/v1',
  kind: 'APIService',
  plural: 'apiservices',
}

/** A group that is served. */
export interface ApiService extends KubeObject {
  readonly spec: {
    readonly group: string
    /** Absent for what the API server serves itself. */
    readonly service?: { readonly name: string; readonly namespace: string } | null
  }
}

/** Another server of the group, and its location. */
export interface ForeignGroupServer {
  /** The object that says so. */
  readonly object: KubeObject
  /** "namespace/name" of its service. */
  readonly service: string
}

/** Finds another server of a group among all APIServices. */
export function findForeignServer(
  services: Iterable<ApiService>,
  group: string,
): ForeignGroupServer | undefined {
  for (const { metadata, spec } of services) {
    if (spec.group === group && spec.service) {
      return {
        object: { ...API_SERVICES, metadata },
        service: `${spec.service.namespace}/${spec.service.name}`,
      }
    }
  }

  return undefined
}

/** The current server of a group. */
export interface GroupOwnerWatch {
  /** Undefined if the group is Keelson's. */
  other(): Promise<ForeignGroupServer | undefined>
  onChange(listen: () => void): void
}

/** Watches which server provides a group. */
export function watchGroupOwner(
  { objects }: Pick<ControllerContext, 'objects'>,
  group: string,
): GroupOwnerWatch {
  const services = objects<ApiService>(API_SERVICES)
  return {
    async other() {
      await services.listed
      return findForeignServer(services.all().values(), group)
    },
    onChange: (listen) =>
      services.onChange((name) => {
        if (name.endsWith(`.${group}`)) listen()
      }),
  }
}
