/** Surveys a server's operating system, kernel, free space and clock. */
import type { SurveySection } from './survey-host.ts'

/** The operating system and what it runs on. */
export interface SystemFacts {
  readonly os: string
  /** Such as "debian 12". */
  readonly release: string
  /** Also true for derivatives. */
  readonly isDebian: boolean
  /** The output of `uname -m`. */
  readonly machine: string
  readonly kernel: string
  readonly hostName: string
  readonly machineId: string
  readonly cpus: number
  /** Free space in /var/lib. */
  readonly freeBytes: number
  readonly freeOptBytes: number
  readonly hasSystemd: boolean
  readonly hasKvm: boolean
  readonly hasSecureBoot: boolean
  /** Of the module that modprobe would load; empty without one. */
  readonly drbdVersion: string
}

/** Finds the `SystemFacts`. */
export const systemSection: SurveySection<SystemFacts> = {
  script: `
    [ ! -e /etc/os-release ] || . /etc/os-release
    say os "$PRETTY_NAME"
    say release "$ID $VERSION_ID"
    say family "$ID $ID_LIKE"
    say machine "$(uname -m)"
    say kernel "$(uname -r)"
    say name "$(uname -n)"
    say machine-id "$(cat /etc/machine-id)"
    say cpus "$(nproc)"
    say free "$(df -B1 --output=avail /var/lib | tail -n 1)"
    say free-opt "$(df -B1 --output=avail /opt | tail -n 1)"
    [ ! -d /run/systemd/system ] || say systemd yes
    [ ! -c /dev/kvm ] || say kvm yes
    say secure-boot "$(od -An -tu1 -j4 /sys/firmware/efi/efivars/SecureBoot-*)"
    say drbd "$(modinfo -F version drbd)"`,

  parse: ({ has, one }) => ({
    os: one('os'),
    release: one('release'),
    isDebian: one('family').split(' ').includes('debian'),
    machine: one('machine'),
    kernel: one('kernel'),
    hostName: one('name'),
    machineId: one('machine-id'),
    cpus: Number(one('cpus')),
    freeBytes: Number(one('free')),
    freeOptBytes: Number(one('free-opt')),
    hasSystemd: has('systemd'),
    hasKvm: has('kvm'),
    hasSecureBoot: one('secure-boot') === '1',
    drbdVersion: one('drbd'),
  }),
}

/** A server's clock. */
export interface ClockFacts {
  /** Compared with the workstation; negative if it is behind. */
  readonly clockAheadMs: number
  readonly isClockSynchronized: boolean
}

/** Create it just before the survey runs. `now` is the workstation's clock. */
export function clockSection(now: () => number): SurveySection<ClockFacts> {
  const askedAt = now()

  return {
    script: `
      say clock "$(date +%s%3N)"
      say synchronized "$(timedatectl show --value -p NTPSynchronized)"`,

    parse({ one }) {
      // The clock is read at an unknown moment of the survey, so any time within it is correct.
      const clock = Number(one('clock'))
      const nearest = Math.min(Math.max(clock, askedAt), now())
      return { clockAheadMs: clock - nearest, isClockSynchronized: one('synchronized') === 'yes' }
    },
  }
}
