/** Defines the dialogs that turn deletion protection of VMs and volumes on and off. */
import type { ObjectMeta } from '@keelson/shared/model'
import { protectVirtualMachine, protectVolume } from '@keelson/shared/web'
import type { Action } from './action.ts'
import { sameSpec } from './preconditions.ts'

interface Protectable {
  readonly meta: ObjectMeta
  readonly spec: { readonly deletionProtection?: boolean }
}

/** The actions that turn it on and off. */
export function protectionActions(kind: 'vm' | 'volume'): readonly Action<Protectable>[] {
  return [true, false].map((enabled) => ({
    title: enabled ? 'Protect' : 'Unprotect',
    done: 'updated',
    appliesTo: ({ spec }) => Boolean(spec.deletionProtection) !== enabled,
    method: kind === 'vm' ? 'ProtectVirtualMachine' : 'ProtectVolume',
    async run({ meta }, _, { send }) {
      const request = { name: meta.name, enabled, ...sameSpec(meta) }
      await (kind === 'vm' ? send(protectVirtualMachine, request) : send(protectVolume, request))

      return enabled ? 'cannot be deleted until it is unprotected' : 'can be deleted'
    },
  }))
}
