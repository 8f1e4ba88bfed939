/**
 * Reads the EDAC memory error counts since boot: per DIMM, and per controller for errors that the
 * firmware attributes to no DIMM.
 */
import { isMemoryController, type MemoryModuleReading } from '@keelson/shared/model'
import { byName, nonEmptyText, type SysReader, uint } from '../sysfs/index.ts'

const CONTROLLERS = '/sys/devices/system/edac/mc'

/** Modules in order of place, then controllers; none without a driver for them. */
export function readMemoryErrors(reader: SysReader): readonly MemoryModuleReading[] {
  const controllers = reader.names(CONTROLLERS).filter(isMemoryController).sort(byName)
  const modules = readModules(reader, controllers)
  return [
    ...modules.map(({ id, correctableErrors, uncorrectableErrors }) => ({
      id,
      correctableErrors,
      uncorrectableErrors,
    })),
    ...controllers.flatMap((name) =>
      readController(
        reader,
        name,
        modules.some(({ controller }) => controller === name),
      ),
    ),
  ]
}

/** Drops the memory controllers that have no errors. */
export function omitErrorFreeControllers(
  errors: readonly MemoryModuleReading[],
): readonly MemoryModuleReading[] {
  return errors.filter(
    ({ id, correctableErrors, uncorrectableErrors }) =>
      !isMemoryController(id) || correctableErrors + uncorrectableErrors > 0,
  )
}

function readModules(reader: SysReader, controllers: readonly string[]) {
  const places = controllers
    .flatMap((controller) =>
      reader
        .names(`${CONTROLLERS}/${controller}`)
        .filter((name) => /^(dimm|rank)\d+$/.test(name))
        .map((module) => ({ controller, place: `${controller}/${module}` })),
    )
    .sort((a, b) => byName(a.place, b.place))

  const labels = places.map(({ place }) =>
    nonEmptyText(reader.text(`${CONTROLLERS}/${place}/dimm_label`)),
  )

  return places.flatMap(({ controller, place }, index) => {
    const count = (kind: string) => uint(reader.text(`${CONTROLLERS}/${place}/dimm_${kind}_count`))
    const [correctableErrors, uncorrectableErrors] = [count('ce'), count('ue')]
    if (correctableErrors === undefined || uncorrectableErrors === undefined) return []

    const label = labels[index]
    const isUnique = labels.filter((other) => other === label).length === 1
    const id = label !== undefined && isUnique ? label : place
    return [{ controller, id, correctableErrors, uncorrectableErrors }]
  })
}

/** Where no module counts its errors, all of the controller are of no known module. */
function readController(
  reader: SysReader,
  id: string,
  hasModules: boolean,
): readonly MemoryModuleReading[] {
  const count = (kind: string) => {
    const all = uint(reader.text(`${CONTROLLERS}/${id}/${kind}_count`))
    const unplaced = uint(reader.text(`${CONTROLLERS}/${id}/${kind}_noinfo_count`))
    return hasModules ? unplaced : (all ?? unplaced)
  }

  const [correctableErrors, uncorrectableErrors] = [count('ce'), count('ue')]
  return correctableErrors === undefined && uncorrectableErrors === undefined
    ? []
    : [
        {
          id,
          correctableErrors: correctableErrors ?? 0,
          uncorrectableErrors: uncorrectableErrors ?? 0,
        },
      ]
}
