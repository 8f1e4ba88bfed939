/**
 * Whether a group is Keelson's to serve. Cozystack serves it by an APIService, which wins over
 * definitions; what it shows is not to be touched, and removing it is the switch-over.
 */
import type { KubeObject, ObjectKind } from '../../api-server/index.ts'
import type { World } from '../world.ts'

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

/** Who else serves the group, and where. */
export interface Server {
  /** The object that says so. */
  readonly object: KubeObject
  /** "namespace/name" of its service. */
  readonly service: string
}

/** Finds who else serves a group among all there are. */
export function otherServer(services: Iterable<ApiService>, group: string): Server | undefined {
  for (const { metadata, spec } of services)
    if (spec.group === group && spec.service)
      return {
        object: { ...API_SERVICES, metadata },
        service: `${spec.service.namespace}/${spec.service.name}`,
      }
  return undefined
}

/** Who serves the group, as long as one watches. */
export interface Serving {
  /** Undefined if the group is Keelson's. */
  other(): Promise<Server | undefined>
  onChange(listen: () => void): void
}

/** Watches who serves a group. */
export function servingOf({ objects }: Pick<World, 'objects'>, group: string): Serving {
  const services = objects<ApiService>(API_SERVICES)
  return {
    async other() {
      await services.listed
      return otherServer(services.all().values(), group)
    },
    onChange: (listen) =>
      services.onChange((name) => {
        if (name.endsWith(`.${group}`)) listen()
      }),
  }
}
