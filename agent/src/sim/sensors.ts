/** Generates the BMC sensor readings of a simulated node. */
import { createHash } from 'node:crypto'
import type { BmcReading } from '@keelson/shared/model'

const HOUR_MS = 3_600_000

/** The sensors at `now`, varying slowly with load around per-node values. */
export function simulateSensors(node: string, cpuCount: number, now: number): BmcReading {
  const own = createHash('sha256').update(node).digest()
  const wave = (part: number) => Math.sin((2 * Math.PI * now) / (part * HOUR_MS) + own.readUInt8(2))
  const watts = 150 + cpuCount * 1.5 + (own.readUInt8(3) % 60) + 25 * wave(0.7)
  const sensor = (name: string, value: number, unit: string) => ({
    name,
    unit,
    value: Math.round(value),
  })

  return {
    collectedAt: now,
    eventLogUsedPercent: own.readUInt8(4) % 40,
    sensors: [
      sensor('Inlet Temp', 21 + (own.readUInt8(5) % 5) + 1.5 * wave(5), 'degrees C'),
      sensor('CPU1 Temp', 52 + (own.readUInt8(6) % 9) + 8 * wave(0.7), 'degrees C'),
      sensor('System Power', watts, 'Watts'),
      sensor('Fan1', 5_400 + 12 * watts, 'RPM'),
    ],
  }
}
