/** Bugs between MQTT and the other protocols, and between the broker groups that serve MQTT. */
import { mutantsOf } from './mutant.ts'

export const BRIDGE_MUTANTS = [
  ...mutantsOf('broker/machine/lease/home-group.ts', null, [
    ['elects a group that has yielded meanwhile', 'if (cluster.fields.epoch !== epoch) return', ''],
  ]),
  ...mutantsOf('broker/machine/mqtt/relay.ts', null, [
    ['delivers a relayed message again', 'offset < taken ? undefined : addressedName', 'addressedName'],
  ]),
  ...mutantsOf('broker/machine/mqtt/addressed-sends.ts', null, [
    ['publishes a copy in another topic', ' && topicOfName(name, named) === topic', ''],
  ]),
]
