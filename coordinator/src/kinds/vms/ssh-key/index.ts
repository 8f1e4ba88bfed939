/** Saved SSH public keys, which new VMs get through cloud-init. */
import { sshKeyCodec, sshKeySpecCodec } from '@keelson/shared/codec'
import type { SshKey, SshKeySpec } from '@keelson/shared/model'
import type { OwnedCreateFields, ReplaceSpecFields } from '../../common/command.ts'
import { CONFIGURATION } from '../../common/convergence.ts'
import { defineKind, defineResource, selectByTenant } from '../../kind.ts'
import {
  admitSshKeySpec,
  decideCreateSshKey,
  decideDeleteSshKey,
  decideUpdateSshKey,
} from './keys.ts'

declare module '../../../state/records.ts' {
  interface RecordTypes {
    readonly sshKey: SshKey
  }
}

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreateSshKey: OwnedCreateFields<SshKeySpec>
    readonly UpdateSshKey: ReplaceSpecFields<SshKeySpec>
    readonly DeleteSshKey: { readonly name: string }
  }
}

const sshKeys = defineResource({
  message: 'SshKey',
  kind: 'sshKey',
  codec: sshKeyCodec,
  convergence: CONFIGURATION,
  selects: selectByTenant,
  written: {
    codec: sshKeySpecCodec,
    admit: admitSshKeySpec,
    creates: 'CreateSshKey',
    updates: 'UpdateSshKey',
    deletes: 'DeleteSshKey',
  },
})

export const sshKey = defineKind({
  resource: sshKeys,
  tenancy: { fields: {} },
  decisions: {
    CreateSshKey: decideCreateSshKey,
    UpdateSshKey: decideUpdateSshKey,
    DeleteSshKey: decideDeleteSshKey,
  },
})
