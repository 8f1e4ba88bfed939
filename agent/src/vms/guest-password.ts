/** Sets the password of an account in a guest through the QEMU guest agent. */
import { KeelsonError } from '@keelson/shared/errors'
import type { GuestPasswordQuestion } from '@keelson/shared/model'
import type { Virsh } from './libvirt/index.ts'

/** Throws an error whose message can be shown to the VM's owner. */
export type SetGuestPassword = (request: Omit<GuestPasswordQuestion, 'id'>) => Promise<void>

const TIMEOUT_MS = 20_000
const MAX_MESSAGE_LENGTH = 200

/**
 * Returns a function that sets an account's password through the QEMU guest agent, one request per
 * VM at a time. virsh reads the command from a pipe, so the password appears in no command line.
 */
export function createGuestPasswordSetter(openVirsh: () => Virsh): SetGuestPassword {
  const resetsInProgress = new Set<string>()

  return async ({ password, user, vmUid }) => {
    if (resetsInProgress.has(vmUid)) {
      throw new KeelsonError('ABORTED', 'another password reset is in progress')
    }

    resetsInProgress.add(vmUid)

    // A pooled virsh would keep the password in its command history.
    const virsh = openVirsh()
    try {
      const command = ['set-user-password', vmUid, '--user', user, '--password', password]
      await virsh.run([command], TIMEOUT_MS)
    } catch (error) {
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        explainFailure(KeelsonError.from(error), password),
      )
    } finally {
      virsh.close()
      resetsInProgress.delete(vmUid)
    }
  }
}

/** Turns a failed password reset into a message for the VM's owner, with the password redacted. */
function explainFailure({ code, message }: KeelsonError, password: string): string {
  if (code === 'DEADLINE_EXCEEDED') {
    return `the guest agent did not answer within ${TIMEOUT_MS / 1_000} s; the password may have changed`
  }

  if (code === 'NOT_FOUND' || /domain is not running/.test(message)) {
    return 'the VM is not running on its node'
  }

  if (/guest agent is not (responding|configured)/i.test(message)) {
    return 'the guest agent is not running: install and start qemu-guest-agent in the VM'
  }

  // The guest controls part of this message, so it is sanitized and truncated.
  const cause = message
    .replace(/^.*'guest-set-user-password': /, '')
    .replaceAll(password, '[redacted]')
    .replace(/\p{Cc}/gu, ' ')
    .slice(0, MAX_MESSAGE_LENGTH)
  if (!message.includes('guest-set-user-password')) return `cannot set the password: ${cause}`
  return `the guest agent refused (${cause}); check that the account exists, and that SELinux allows the change`
}
