/** Checks and records a password reset. The password itself is never part of a command. */
import type { VirtualMachine } from '@keelson/shared/model'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVm } from '../../common/lookup.ts'
import { refuseField } from '../../common/rules.ts'
import { LIBVIRT } from './libvirt.ts'
import { refuseVm } from './place.ts'

/** The guest agent passes "user:password" lines to chpasswd. Windows allows spaces in names. */
const USER = /^[\p{L}\p{N}_][\p{L}\p{N}_ .@$-]{0,63}$/u
const PASSWORD = /^\P{Cc}{1,256}$/u

/** Raises INVALID_ARGUMENT for an invalid account name or password, without quoting either. */
export function checkCredentials(user: string, password: string): void {
  if (!USER.test(user)) refuseField('user', 'is not an account name of at most 64 characters')

  if (!PASSWORD.test(password)) {
    refuseField('password', 'must have 1 to 256 characters, and no line break or control character')
  }
}

/** Raises FAILED_PRECONDITION unless the VM's own system is running under libvirt. */
export function requireRunningGuest({ meta: { name }, status }: VirtualMachine): void {
  const { engine, phase, rescue } = status
  if (engine && engine.name !== LIBVIRT) {
    refuseVm(name, `is run by ${engine.name}`, 'use "virtctl credentials set-password"')
  }

  if (phase !== 'Running') {
    refuseVm(name, `is ${phase}: a password can be reset only while it is Running`)
  }

  if (rescue) {
    refuseVm(
      name,
      'is in rescue mode',
      'mount its disk in the rescue system, and run passwd --root',
    )
  }
}

/** Emits the event of a reset that the guest has confirmed. */
export function decideRecordPasswordReset(
  state: StateView,
  { name, stamp, user }: CommandOf<'RecordPasswordReset'>,
): Decision {
  findVm(state, name)
  const draft = createDraft(state, stamp)
  draft.event('Normal', 'VirtualMachinePasswordReset', `vm/${name}`, `for the account "${user}"`)
  return draft.decision({ name })
}
