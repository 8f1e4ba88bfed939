/** Installs the DRBD 9 kernel module on a server, and checks the version that the kernel loads. */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import { aptInstall, ensurePackages, type LineListener, runOn } from '../host/index.ts'
import { type DrbdChoice, stageDrbdSource, UPLOADS } from './drbd-source.ts'
import { needsDrbd9 } from './plan-drbd.ts'
import type { SurveyedServer } from './survey.ts'

/** DKMS reads it after the package's own settings, also when it builds for a new kernel. */
const DKMS_OVERRIDES = '/etc/dkms/drbd.conf'
const BUILD_LOG = '/var/log/keelson-drbd-build.log'

/** Raises FAILED_PRECONDITION unless the chosen version is loaded afterward. */
export async function installDrbd(
  host: RemoteHost,
  server: SurveyedServer,
  choice: DrbdChoice,
  onLine: LineListener,
): Promise<void> {
  if (needsDrbd9(server, choice.source)) {
    const { build, drbd, usesDkms } = await stageDrbdSource(host, server.survey, choice)

    try {
      if (usesDkms) {
        await configureDkms(host, choice)
        await ensurePackages(host, build, onLine)
      }

      await aptInstall(host, drbd, onLine)
    } catch (error) {
      if (!isCode(error, 'UNKNOWN')) throw error
      throw (await rollBackFailedBuild(host)) ?? error
    }

    await runOn(host, `rm -rf ${UPLOADS}; depmod`)
  }

  await loadModule(host, server, choice.source === '8.4' ? '8.4' : '9')
}

/** By default, a build that cannot generate its compatibility patch downloads one from LINBIT. */
async function configureDkms(host: RemoteHost, { allowsSpaas }: DrbdChoice): Promise<void> {
  await runOn(
    host,
    `mkdir -p /etc/dkms
    { grep -sv '^MAKE+=" SPAAS=' ${DKMS_OVERRIDES} || true; cat; } >${DKMS_OVERRIDES}.new
    sync ${DKMS_OVERRIDES}.new
    mv ${DKMS_OVERRIDES}.new ${DKMS_OVERRIDES}`,
    `MAKE+=" SPAAS=${allowsSpaas}"\n`,
  )
}

/**
 * Returns the build's error, or undefined if apt failed for another reason. Removes drbd-dkms,
 * which would otherwise repeat its build and fail in every later run of apt.
 */
async function rollBackFailedBuild(host: RemoteHost): Promise<KeelsonError | undefined> {
  const log = await runOn(
    host,
    `dpkg-query -s drbd-dkms | grep -q '^Status:.*half-configured' || exit 0
    cat /var/lib/dkms/drbd/*/build/make.log >${BUILD_LOG} || exit 0
    dpkg --remove drbd-dkms >&2 || true
    cat ${BUILD_LOG}`,
  )
  if (log === '') return undefined

  // A parallel build continues after an error, which can therefore be far from the end.
  const lines = log.split('\n').filter((line) => line.trim() !== '')
  const firstErrors = lines.filter((line) => /\berror: /i.test(line)).slice(0, 3)
  const excerpt = new Set([...firstErrors, ...lines.slice(-15)])

  const remedy = log.includes('spatch-as-a-service was disabled')
    ? 'Coccinelle cannot adapt DRBD to this kernel; pass --drbd-spaas to download the patch from spaas.drbd.io'
    : 'use a DRBD release that supports this kernel, or pass a built module with --drbd-package'

  return new KeelsonError('FAILED_PRECONDITION', 'DKMS cannot build DRBD 9', {
    details: [...excerpt, `the whole log is in ${BUILD_LOG}`, remedy],
  })
}

async function loadModule(
  host: RemoteHost,
  { survey }: SurveyedServer,
  wanted: string,
): Promise<void> {
  const output = await host.run(`exec 2>&1
    grep -qs '^${wanted}' /sys/module/drbd/version || { modprobe -r drbd; modprobe drbd; }
    echo "loaded version: $(cat /sys/module/drbd/version 2>/dev/null || echo none)"`)
  if (output.includes(`loaded version: ${wanted}.`)) return

  const remedy = survey.hasSecureBoot
    ? 'for Secure Boot, run mokutil --import /var/lib/dkms/mok.pub, reboot and enroll the key at the console'
    : `check that the module is built for Linux ${survey.kernel}, and that DRBD is not in use`

  throw new KeelsonError('FAILED_PRECONDITION', `the kernel does not load DRBD ${wanted}`, {
    details: [...output.trim().split('\n'), remedy],
  })
}
