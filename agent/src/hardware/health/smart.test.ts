/** Answers of smartctl from releases 7.0 to 7.5, and what they say of a disk. They are made up. */
import { assessDisk, type DiskEvidence } from '@keelson/shared/hardware'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { createCounterHistory } from '../counter-history.ts'
import { createSysReader } from '../sysfs/reader.ts'
import { parseSmart } from './smart.ts'
import { createSmartPoller } from './smart-poller.ts'

describe('smartctl output', () => {
  const read = (answer: object) => parseSmart(JSON.stringify(answer))
  const nvme = { critical_warning: 0, percentage_used: 3, available_spare: 100, media_errors: '0' }

  it('is parsed for an NVMe disk, with string counters and a temperature in Kelvin', () => {
    const log = { ...nvme, available_spare_threshold: 10, data_units_written: '2000000' }
    const answer = read({
      smart_status: { passed: true },
      temperature: { current: 323 },
      power_on_time: { hours: 41_000 },
      nvme_smart_health_information_log: log,
    })

    expect(answer).toMatchObject({
      kind: 'answer',
      answer: {
        predictsFailure: false,
        spareLimitPercent: 10,
        reading: {
          temperatureCelsius: 50,
          powerOnHours: 41_000,
          wearUsedPercent: 3,
          sparePercent: 100,
          mediaErrors: 0,
          bytesWritten: 2_000_000 * 512_000,
        },
      },
    })
  })

  it('is parsed for a SATA disk whose vendor packs extra data into raw values', () => {
    const raw = (id: number, value: number) => ({ id, raw: { value } })
    const table = [raw(5, 8), raw(187, 2 ** 32 * 7 + 1), raw(197, 2), raw(199, 40)]
    const valid = { valid: true }
    const statistics = [
      { name: 'Logical Sectors Written', value: 1_000, flags: valid },
      { name: 'Percentage Used Endurance Indicator', value: 90, flags: { valid: false } },
    ]

    const answer = read({
      smart_status: { passed: true },
      ata_smart_attributes: { table },
      ata_device_statistics: { pages: [{ table: statistics }, null] },
    })

    expect(answer).toMatchObject({
      answer: {
        reading: {
          reallocatedSectors: 8,
          mediaErrors: 1,
          pendingSectors: 2,
          crcErrors: 40,
          bytesWritten: 512_000,
        },
      },
    })
    expect(JSON.stringify(answer)).not.toContain('wear')
  })

  it('is parsed for a SAS disk, which has its own field names', () => {
    const answer = read({
      scsi_vendor: 'SEAGATE',
      scsi_product: 'ST2400MM0129',
      serial_number: 'WFK0AAAA',
      smart_status: { passed: true },
      scsi_grown_defect_list: 3,
      scsi_error_counter_log: {
        read: { total_uncorrected_errors: 1 },
        write: { total_uncorrected_errors: 2, gigabytes_processed: '12.5' },
      },
    })

    expect(answer).toMatchObject({
      answer: {
        reading: { mediaErrors: 3, reallocatedSectors: 3, bytesWritten: 12_500_000_000 },
        identity: { vendor: 'SEAGATE', model: 'ST2400MM0129', serial: 'WFK0AAAA' },
      },
    })
  })

  it.each([
    ['cut output', '{"smartctl":{"exit_st', 'smartctl gave no readable answer'],
    [
      'a disk that it does not know',
      '{"smartctl":{"messages":[{"string":"/dev/vdb: Unable to detect device type"}]}}',
      '/dev/vdb: Unable to detect device type',
    ],
    ['an empty answer', '{}', 'the disk does not report its health'],
  ])('with %s yields a reason instead of data', (_, output, reason) => {
    expect(parseSmart(output)).toEqual({ kind: 'silence', reason })
  })
})

/** The verdict on a disk that answers so, each answer an hour after the one before. */
async function verdictOn(...answers: readonly object[]) {
  const clock = createFakeClock()
  let answer = ''
  const watch = createSmartPoller({
    clock,
    reader: createSysReader('/nowhere'),
    history: createCounterHistory(clock),
    runner: { run: async () => ({ exitCode: 0, stdout: answer, stderr: '', durationMs: 1 }) },
  })

  const disk = { kernelName: 'sda', paths: [], links: [], partitions: [], holders: [] }
  let evidence: DiskEvidence | undefined
  for (const told of answers) {
    answer = JSON.stringify(told)
    await watch.ask({ disks: [{ uid: 'd', identity: 'SERIAL', signature: '', ...disk }] })
    evidence = watch.evidence('d', [])
    await clock.advance(3_600_000)
  }

  const { reasons, verdict } = assessDisk('d', evidence!)
  return [verdict, ...reasons.map(({ code }) => code)]
}

describe('the disk health verdict from SMART data', () => {
  const scsi = (asc: number, ascq: number) => ({
    smart_status: { passed: false, scsi: { asc, ascq, ie_string: 'as the release words it' } },
    temperature: { current: 41, drive_trip: 60 },
  })

  const nvme = (critical_warning: number) => ({
    smart_status: { passed: critical_warning === 0, nvme: { value: critical_warning } },
    nvme_smart_health_information_log: { critical_warning },
  })

  const ata = (...table: readonly object[]) => ({
    smart_status: { passed: true },
    ata_smart_attributes: { table },
  })

  const row = (id: number, name: string, value: number, raw = 0) => ({
    id,
    name,
    value,
    thresh: 0,
    raw: { value: raw },
  })

  it.each<[string, object, readonly string[]]>([
    ['too warm for its own limit', scsi(0x0b, 0x01), ['WARN', 'disk-hot']],
    ['beyond its critical temperature', scsi(0x0b, 0x0a), ['WARN', 'disk-hot']],
    ['in a degraded enclosure', scsi(0x0b, 0x02), ['WARN', 'disk-warns']],
    ['that failed its self-test', scsi(0x0b, 0x03), ['WARN', 'disk-warns']],
    ['with a warning of a later standard', scsi(0x0b, 0x7e), ['WARN', 'disk-warns']],
    ['that predicts a failure', scsi(0x5d, 0x00), ['FAILING', 'disk-predicts-failure']],
    ['whose servo is about to fail', scsi(0x5d, 0x43), ['FAILING', 'disk-predicts-failure']],
    ['that only tests its failure prediction', scsi(0x5d, 0xff), ['WARN', 'disk-warns']],
    [
      'at its trip temperature',
      { smart_status: { passed: true }, temperature: { current: 60, drive_trip: 60 } },
      ['WARN', 'disk-hot'],
    ],
  ])('has the matching severity and reason for a SCSI disk: %s', async (_, answer, expected) => {
    expect(await verdictOn(answer)).toEqual(expected)
  })

  it.each<[string, number, readonly string[]]>([
    ['too warm', 0b10, ['WARN', 'disk-hot']],
    ['with an unreliable persistent memory region', 0b10_0000, ['WARN', 'disk-warns']],
    ['that is read-only', 0b1000, ['FAILING', 'disk-predicts-failure']],
  ])('has the matching severity and reason for an NVMe disk: %s', async (_, bits, expected) => {
    expect(await verdictOn(nvme(bits))).toEqual(expected)
  })

  it.each<[string, readonly string[], readonly string[]]>([
    ['its background self-test', [], ['FAILING', 'disk-predicts-failure']],
    ['only a temperature attribute', ['Airflow_Temperature_Cel'], ['WARN', 'disk-hot']],
    [
      'a temperature attribute and another attribute',
      ['Temperature_Celsius', 'Reallocated_Sector_Ct'],
      ['FAILING', 'disk-predicts-failure'],
    ],
  ])(
    'has the matching severity and reason for an ATA disk that fails %s',
    async (_, names, expected) => {
      const flags = { prefailure: true }
      const failed = names.map((name) => ({ name, when_failed: 'now', flags }))
      const answer = { ...ata(...failed), smart_status: { passed: false } }
      expect(await verdictOn(answer)).toEqual(expected)
    },
  )

  it('identifies error counters by name, because attribute IDs vary by vendor', async () => {
    const day = (used: number) =>
      ata(row(199, 'Host_Writes_GiB', 100, used), row(187, 'Total_Unc_NAND_Reads', 100, used))

    expect(await verdictOn(day(10), day(90))).toEqual(['OK'])
    const errors = (count: number) => ata(row(218, 'CRC_Error_Count', 100, count))
    expect(await verdictOn(errors(1), errors(2))).toEqual(['WARN', 'disk-crc-errors-grow'])
  })

  it('stays OK when two smartctl tables give different counts for the same error, and one table comes and goes', async () => {
    const flags = { valid: true }
    const statistic = { name: 'Number of Reported Uncorrectable Errors', value: 2, flags }
    const attributes = ata(row(187, 'Reported_Uncorrect', 95, 5))
    const both = { ...attributes, ata_device_statistics: { pages: [{ table: [statistic] }] } }
    expect(await verdictOn(both, attributes, both)).toEqual(['OK'])
  })

  it('does not guess the wear of a disk that smartctl does not know', async () => {
    const worn = {
      ...ata(row(177, 'Wear_Leveling_Count', 1)),
      endurance_used: { current_percent: 99 },
    }

    expect(await verdictOn({ ...worn, in_smartctl_database: false })).toEqual(['OK'])
    expect(await verdictOn(worn)).toEqual(['FAILING', 'disk-worn-out'])
  })
})

describe('the metrics of a disk', () => {
  const row = (id: number, name: string, value: number, raw = 0, thresh = 0) => ({
    id,
    name,
    value,
    thresh,
    raw: { value: raw },
  })

  it.each<[string, object, object]>([
    [
      'SCSI temperature and pending sectors since smartctl 7.4',
      {
        scsi_environmental_reports: {
          temperature_1: { parameter_code: 0, current: 47 },
          temperature_2: { parameter_code: 1, current: 52 },
          relative_humidity_1: { current: 80 },
        },
        scsi_pending_defects: { count: 3 },
      },
      { temperatureCelsius: 52, pendingSectors: 3 },
    ],
    [
      'SCSI metrics under the different keys of smartctl 7.3',
      {
        scsi_environmental_reports: { temperature_1: { Current: 47, 'Lifetime maximum': 61 } },
        'scsi_Percentage used endurance indicator': 12,
      },
      { temperatureCelsius: 47, wearUsedPercent: 12 },
    ],
    [
      'pending sectors of SCSI before 7.3',
      { pending_defects: { count: 2 } },
      { pendingSectors: 2 },
    ],
    [
      'a thermometer that does not work',
      { temperature: { current: 255 }, scsi_grown_defect_list: 1 },
      { reallocatedSectors: 1 },
    ],
    [
      'pending sectors of ATA in a log of their own',
      { ata_pending_defects_log: { size: 511, count: 4 } },
      { pendingSectors: 4 },
    ],
    [
      'wear and spare of 7.5',
      {
        endurance_used: { current_percent: 71 },
        spare_available: { current_percent: 96, threshold_percent: 5 },
      },
      { wearUsedPercent: 71, sparePercent: 96 },
    ],
    [
      'wear and spare of an SSD before 7.5',
      {
        ata_smart_attributes: {
          table: [
            row(177, 'Wear_Leveling_Count', 99),
            row(231, 'SSD_Life_Left', 29, 71),
            row(232, 'Available_Reservd_Space', 96, 0, 10),
          ],
        },
      },
      { wearUsedPercent: 71, sparePercent: 96 },
    ],
    [
      'wear of an SSD whose maker has its own name for it',
      { ata_smart_attributes: { table: [row(169, 'Remaining_Lifetime_Perc', 14)] } },
      { wearUsedPercent: 86 },
    ],
    [
      'an indicator that rises with use is not read as remaining life',
      {
        ata_smart_attributes: {
          table: [row(230, 'Media_Wearout_Indicator', 1), row(5, 'Reallocated_Sector_Ct', 100)],
        },
      },
      { reallocatedSectors: 0 },
    ],
  ])('are parsed from smartctl output: %s', (_, answer, reading) => {
    const result = parseSmart(JSON.stringify(answer))
    expect(result.kind === 'answer' && result.answer.reading).toEqual(reading)
  })
})
