/** The sequences with which the operator's simulator has found faults. */
import { afterAll, expect, test } from 'vitest'
import { failureText } from './run.ts'
import { Search } from './search.ts'

const search = new Search()
afterAll(() => search[Symbol.dispose]())

const CASES: readonly (readonly [claim: string, start: string, steps: readonly string[]])[] = [
  ...['tls', 'credentials', 'busy', 'reset'].flatMap((kind) => [
    [
      `no recovery takes a refusal for death: ${kind}`,
      'one site',
      [`recover conf --host c while a,b refuse ${kind}`],
    ] as const,
    [
      `no failover takes a refusal for death: ${kind}`,
      'two healthy sites',
      [`failover conf --to west while a,b,c refuse ${kind}`],
    ] as const,
  ]),
  [
    'a recovery finds a majority by its peer ports',
    'one site',
    ['recover conf --host c while a,b refuse client-port'],
  ],
  [
    'groups without name servers get them back for a move',
    'no name servers',
    [
      'in conf add g1; deploy conf',
      'renumber a,b,c; in conf restore the name servers; in conf replace a,b,c with a2,b2,c2; deploy conf',
    ],
  ],
  [
    'an interrupted removal of the name servers continues',
    'one site',
    ['in conf remove the name servers; deploy conf; killed before b: delete namesrv.yaml'],
  ],
  [
    'an advised edit in a directory of 0.3.0 is not taken for an older copy',
    'leftover journal of 0.3.0',
    [
      'in copy add g1; deploy copy; power cut before b: enable',
      'replace the disk of a,c',
      'in conf add g1; deploy conf --without-host b',
    ],
  ],
  [
    'a deploy that waits for a superseded member advises the return of its site',
    'two healthy sites',
    [
      'renumber a,b,c,d,e,f; in conf replace a,b,c,d,e,f with a2,b2,c2,d2,e2,f2; deploy conf; power cut before f2: unmark dledger-broker',
      'replace the disk of b2,c2',
    ],
  ],
  [
    'a return waits for an unfinished restore',
    'two sites of 0.3.0',
    [
      'restore conf --from /backups --without-site east; power cut before e: start the restored g1',
      'return copy',
    ],
  ],
  [
    'no failover is advised to a site that a restore has left out',
    'two sites',
    [
      'restore conf --from /backups --without-site east',
      'in conf replace c with g; deploy conf',
      'in conf replace b,g with h,i; deploy conf',
      'replace the disk of d,e',
      'failover conf --to west while h,i refuse busy',
    ],
  ],
  [
    'a restore ends although one of its members has been recovered since',
    'one site',
    [
      'restore conf --from /backups; killed before c: start the restored g0',
      'power off a,b',
      'on c run systemctl stop dledger-broker; recover conf --host c --config /etc/dledger/member.yaml --accept-data-loss',
    ],
  ],
  ['a recovery accepts silent members', 'one site', ['power off a,b', 'recover conf --host c']],
  [
    'a restore onto new hosts stops at old hosts that reject ssh',
    'one site',
    ['in conf replace a,b,c with g,h,i; restore conf --from /backups while a,b,c refuse ssh,client-port'],
  ],
  [
    'a restore without a site stops at members there that reject TLS',
    'two healthy sites',
    [
      'power off d,e,f',
      'replace the disk of d,e,f',
      'restore conf --from /backups --without-site east while a,b,c refuse tls',
    ],
  ],
  [
    'an interrupted deploy continues',
    'one site',
    ['in conf raise hours; deploy conf; killed before c: stop'],
  ],
  [
    'the warning of a restore names the units that end the second cluster, also after a reboot',
    'two sites',
    ['restore conf --from /backups --without-site east', 'power on a,b,c'],
  ],
  ['a deploy leads on when the active site is off', 'two healthy sites', ['power off a,b,c']],
  [
    'a deploy leads to a failover when the active site has lost its disks',
    'two healthy sites',
    ['replace the disk of a,b,c'],
  ],
  [
    'an older copy of 0.3.0 is told to add the group that it lacks',
    'two sites of 0.3.0',
    ['power on a,b,c; deploy copy'],
  ],
  [
    'a restore onto new hosts finds the old hosts in a directory of 0.3.0',
    'one site of 0.3.0',
    ['in conf replace a,b,c with g,h,i; restore conf --from /backups'],
  ],
  [
    'a restore does not wait for a group that was never founded',
    'one site',
    ['replace the disk of a,b,c', 'in conf add g1; deploy conf'],
  ],
  [
    'an older copy does not revive the hosts that a restore has left',
    'one site',
    [
      'on a,b,c run systemctl disable --now dledger-broker',
      'in conf replace a,b,c with g,h,i; restore conf --from /backups',
      'deploy copy',
    ],
  ],
  [
    'a copy of 0.3.0 does not restore onto the hosts that another restore has left',
    'one site of 0.3.0',
    [
      'replace the disk of a,b,c',
      'in conf replace a,b,c with g,h,i; restore conf --from /backups',
      'restore copy --from /backups',
    ],
  ],
  [
    'a site returns after one group failed over and another was restored',
    'two sites',
    ['failover conf --to west', 'restore conf --from /backups --without-site east --broker-group g0'],
  ],
  [
    'the restore of one group leads on when another has lost its majority',
    'two groups',
    ['replace the disk of a,b', 'restore conf --from /backups --broker-group g0'],
  ],
  [
    'a new group waits for the repair of the active site',
    'two healthy sites',
    ['replace the disk of a,b,c', 'in conf add g1; deploy conf'],
  ],
  [
    'hosts with new addresses and new disks can be restored',
    'two groups',
    ['replace the disk of a,b,c', 'renumber a,b,c; in conf replace a,b,c with a2,b2,c2; deploy conf'],
  ],
  [
    'a deploy leads to the join that a restore from an older copy has left out',
    'two sites of 0.3.0',
    ['restore copy --from /backups --without-site east'],
  ],
  [
    'a restore passes a standby host that has no unit yet',
    'two healthy sites',
    ['reinstall d', 'restore conf --from /backups --site east'],
  ],
  [
    'the repeat of a restore leaves no member running with another configuration than its file',
    'one site',
    [
      'restore conf --from /backups; killed before c: start the restored g0',
      'in conf raise hours; restore conf --from /backups',
    ],
  ],
  [
    'a return after an interrupted failover leaves the groups serving',
    'two sites',
    ['failover conf --to west; killed before record the groups in g0', 'power on a,b,c; return conf'],
  ],
  [
    'hosts get new addresses between a restore and its deploy',
    'two healthy sites',
    [
      'restore conf --from /backups --site west',
      'renumber a,b,c,d,e,f; in conf replace a,b,c,d,e,f with a2,b2,c2,d2,e2,f2; deploy conf',
    ],
  ],
  [
    'a restore onto new hosts finds the voters of an interrupted replacement',
    'two groups',
    [
      'in conf replace b,c with g,h; deploy conf; power cut before h: install member-g1.yaml',
      'in conf replace a,g,h with i,j,k; restore conf --from /backups',
    ],
  ],
  [
    'a moved member and one that has stayed form the majority',
    'replaced hosts',
    ['replace the disk of h', 'renumber a; in conf replace a with a2; deploy conf'],
  ],
  [
    'a host gets a new address after most disks of its groups were replaced',
    'two groups',
    [
      'reboot c without the disk',
      'replace the disk of a,b',
      'renumber a; in conf replace a with a2; deploy conf',
    ],
  ],
  [
    'a host without a record gets a new address',
    'leftover journal of 0.3.0',
    ['renumber a; in conf replace a with a2; deploy conf', 'in copy replace b,c with g,h; deploy copy'],
  ],
  [
    'a host without a record gets a new address while its disk is not mounted',
    'leftover journal of 0.3.0',
    [
      'reboot a,b,c without the disk',
      'renumber a; in conf replace a with a2; deploy conf',
      'in copy replace b,c with g,h; deploy copy',
    ],
  ],
  [
    'a new group that has lost a founder before its first start is started without it',
    'two healthy sites',
    [
      'restore conf --from /backups --site west',
      'in copy add g1; deploy copy; killed before a: unmark dledger-broker@g1',
      'reinstall d',
    ],
  ],
  [
    'a join that only the old group has recorded is finished by a repeat',
    'one site',
    ['in conf add g1; deploy conf; killed before record the groups in g1'],
  ],
  [
    'a host can be left out together with its site',
    'two sites',
    [
      'restore conf --from /backups --without-site east --broker-group g0',
      'in conf replace b,c with g,h; deploy conf',
    ],
  ],
  [
    'standbys that move after the loss of the active site lead to a failover',
    'two healthy sites',
    [
      'replace the disk of a,b,c',
      'renumber a,b,c,d,e,f; in conf replace a,b,c,d,e,f with a2,b2,c2,d2,e2,f2; deploy conf',
    ],
  ],
  [
    'a directory of 0.3.0 cannot take the hosts of another deployment with an equal file',
    'one site of 0.3.0',
    [
      'in conf raise hours; deploy conf',
      'in staging raise hours; in staging replace x,y,z with a,b,c; deploy staging',
    ],
  ],
  [
    'a directory of 0.3.0 cannot restore onto the hosts of another deployment',
    'one site of 0.3.0',
    ['deploy conf', 'in staging replace x,y,z with a,b,c; restore staging --from /backups'],
  ],
  [
    'members that run and elect no leader lead to a restore',
    'replaced hosts of 0.3.0',
    ['replace the disk of a,g,h', 'deploy copy'],
  ],
  [
    'a new group waits while a host must be left out',
    'replaced hosts of 0.3.0',
    ['replace the disk of a,g,h', 'in copy add g1; deploy copy'],
  ],
  [
    'a host with one group gets the unit for a second one that it joins',
    'two sites of 0.3.0',
    ['in copy replace c with g; deploy copy', 'restore copy --from /backups --site east'],
  ],
  [
    'a group that only the records of another one name does not block its successor',
    'two sites of 0.3.0',
    [
      'in copy replace b,c with g,h; deploy copy',
      'restore copy --from /backups --without-host a --site east',
    ],
  ],
  [
    'a deploy keeps the only copy, which an interrupted failover has fenced',
    'rare site events',
    [
      'cut the link',
      'failover east --to east; killed before a: follow g0',
      'deploy east --without-site west',
    ],
  ],
  [
    'a repeat finishes an interrupted failover although the other site answers again',
    'rare site events',
    ['cut the link', 'failover west --to west; killed before d: configure g0'],
  ],
  [
    "a return names the site of the other operator's unfinished failover",
    'two active sites on six hosts',
    [
      'replace the disk of c; deploy east --without-site west',
      'replace the disk of c; deploy east --without-site west',
      'return west',
      'lose most of site west',
      'failover west --to west --allow-minority; killed before d: configure g0',
      'return east',
    ],
  ],
  [
    'a return does not stop a serving group for an epoch that never started',
    'two active sites on six hosts',
    ['lose most of site west', 'failover west --to west --allow-minority; killed before d: configure g0'],
  ],
  [
    'status names no failover of one group that could not rejoin the others',
    'rare site events of two groups',
    ['switch west --to west; link cut before a: send the joint change of g0'],
  ],
  [
    'an old site that starts while the new one is cut off stops when they meet',
    'two sites',
    ['failover copy --to west', 'cut off d,e,f', 'power on a,b,c', 'reconnect d,e,f'],
  ],
  ...['power cut before e: install dledger-mount.conf', 'killed before d: write the record'].map(
    (interruption) =>
      [
        `a restore that changes nothing leaves the old site in service: ${interruption}`,
        'two sites of 0.3.0',
        [
          `restore copy --from /backups --without-site east; ${interruption}`,
          'in copy replace b,c with g,h; deploy copy',
        ],
      ] as const,
  ),
  ...[[], ['power off g,h'], ['deploy conf; killed before j: prepare']].map(
    (between) =>
      [
        `a restore finds the hosts that an interrupted deploy was replacing, after [${between.join()}]`,
        'replaced hosts',
        ['in conf replace g,h with i,j; deploy conf; killed before j: prepare', ...between, 'reinstall a'],
      ] as const,
  ),
  [
    'a repeated restore does not enable the former member of a host that it has left out',
    'two sites',
    [
      'replace the disk of d,e,f',
      'in conf replace b,c with g,h; deploy conf',
      'restore conf --from /backups --without-host a --site east --broker-group g0',
    ],
  ],
  [
    'a restore that waits for a group without a backup names the way to recover that group',
    'one site',
    [
      'renumber a; in conf replace a with a2; deploy conf',
      'in conf add g1; deploy conf; power cut before a2: prepare #2',
      'replace the disk of b,c',
    ],
  ],
  [
    'a deploy names all hosts that have a member of an obsolete cluster',
    'two sites of 0.3.0',
    [
      'replace the disk of d,e,f',
      'restore conf --from /backups --without-site east --broker-group g0',
      'reboot f without the disk',
      'return conf',
    ],
  ],
  [
    'a deploy does not replace all hosts that have a member of a restored group',
    'two groups',
    [
      'power off a',
      'restore conf --from /backups --without-host a --broker-group g0',
      'power on a; in conf replace b,c with h,i; deploy conf',
    ],
  ],
  [
    'a deploy returns to the old cluster after a restore that has only moved data aside',
    'two sites',
    [
      'restore conf --from /backups --without-site east --broker-group g0; power cut before e: set aside g0',
      'return copy',
    ],
  ],
  [
    'an interrupted change of addresses ends although one host is off and another is reinstalled',
    'two groups',
    [
      'renumber a,b,c; in conf replace a,b,c with a2,b2,c2; deploy conf; power cut before a2: install member.yaml',
      'reinstall b2',
    ],
  ],
  [
    'a deploy takes back a host that has missed both its new address and a restore',
    'replaced hosts',
    [
      'renumber a,g,h; in conf replace a,g,h with a2,g2,h2; deploy conf; power cut before a2: prepare',
      'restore conf --from /backups --without-host a2',
    ],
  ],
  [
    'a deploy does not start a replaced cluster while a host has its successor',
    'two sites of 0.3.0',
    [
      'restore copy --from /backups --without-site east',
      'restore copy --from /backups --without-site east; power cut before f: prepare',
      'replace the disk of d,e',
    ],
  ],
  [
    'a deploy does not adopt a replaced cluster while it leaves out the site of its successor',
    'two sites of 0.3.0',
    ['restore copy --from /backups --without-site east', 'cut off d,e,f', 'power on a,b,c'],
  ],
  [
    'a deploy does not advise leaving out a host that is new',
    'two sites',
    [
      'restore conf --from /backups --without-site east; killed before f: stop g1',
      'replace the disk of f',
      'in conf replace c with g; deploy conf',
    ],
  ],
  [
    'an interrupted failover ends although the file lacks hosts of the former site',
    'two sites of 0.3.0',
    ['in conf replace b,c with g,h; deploy conf', 'failover conf --to west; power cut before d: fence g1'],
  ],
  [
    'a failover to a site that has lost all its data names the other site',
    'two sites',
    ['failover copy --to west', 'power on a,b,c', 'power off c', 'replace the disk of d,e,f'],
  ],
  [
    'a restore does not take the former addresses of its own hosts for a second cluster',
    'two healthy sites',
    [
      'renumber a,b,c,d,e,f; in conf replace a,b,c,d,e,f with a2,b2,c2,d2,e2,f2; deploy conf; power cut before d2: install dledger-backup.service',
      'restore conf --from /backups --site east',
    ],
  ],
  [
    'a change of addresses starts a stopped member that the majority needs',
    'one site',
    [
      'in conf raise hours; deploy conf; killed before c: start dledger-broker',
      'renumber a; in conf replace a with a2; deploy conf',
    ],
  ],
  [
    'a deploy names the remedy of a degraded group before that of a silent endpoint',
    'two sites of 0.3.0',
    [
      'restore copy --from /backups --without-site east',
      'failover conf --to west; power cut before e: stop g1',
    ],
  ],
  [
    'a failover names a group that was added while its site was left out',
    'two healthy sites',
    [
      'cut off d,e,f',
      'in conf add g1; deploy conf --without-site west',
      'replace the disk of a,b,c',
      'return conf',
    ],
  ],
  [
    'a deploy does not advise leaving out a site while the cluster is one that a restore has replaced',
    'two healthy sites',
    [
      'restore conf --from /backups --without-host f --site east; power cut before b: set aside g0',
      'reinstall d',
    ],
  ],
  [
    'a change of addresses in the middle of a replacement ends when the replacement is undone',
    'one site',
    [
      'in conf replace b,c with g,h; deploy conf; killed before h: start dledger-broker',
      'renumber a,g,h; in conf replace a,g,h with a2,g2,h2; deploy conf',
    ],
  ],
  [
    'a deploy that reaches only members which wait to join names the other members',
    'one site',
    ['in conf replace b,c with g,h; deploy conf; killed before admit 4 in g0', 'power off a,b,c'],
  ],
  ...['reboot a,b,c,d,e,f without the disk', 'replace the disk of a,b,c,d,e,f'].map(
    (event) =>
      [
        `a failover names a way on if neither site has data: ${event}`,
        'two healthy sites',
        [event, 'failover copy --to west'],
      ] as const,
  ),
  [
    'a host moves after a restore that has changed no data',
    'one site',
    [
      'restore conf --from /backups; killed before a: set aside g0',
      'renumber a; in conf replace a with a2; deploy conf',
    ],
  ],
  [
    'an older copy restores a cluster whose hosts have all lost the newer revision',
    'replaced hosts',
    ['in conf raise hours; deploy conf --canary', 'deploy copy', 'reinstall a', 'reinstall g', 'reinstall h'],
  ],
  [
    'standbys that wait to join do not hide that most founders are lost',
    'two healthy sites',
    ['in conf add g1; deploy conf; power cut before b: write the record #3', 'replace the disk of a,c'],
  ],
  [
    'an edit is undone in a directory without a record',
    'replaced hosts of 0.3.0',
    ['power off h', 'replace the disk of g', 'in copy replace c with i; deploy copy'],
  ],
  [
    "a restore's warning stands after a deploy that can know nothing of the restore",
    'two sites of 0.3.0',
    [
      'restore copy --from /backups --without-site east',
      'cut off d,e,f',
      'power on a,b,c',
      'copy conf to copy',
    ],
  ],
  [
    'a return finishes a rejoin that has reached only the group with the new epoch',
    'rare site events of two groups',
    [
      'lose site east',
      'failover west --to west',
      'failover west --to west; killed before d: fence g1',
      'lose site west',
      'boot site west',
      'boot site east',
      'failover west --to west; killed before record the groups in g1',
    ],
  ],
  [
    'no switch succeeds in the middle of a failover',
    'rare site events of two groups',
    [
      'lose site east',
      'failover west --to west; killed before d: start g1',
      'boot site east',
      'return west',
      'switch east --to east',
    ],
  ],
  [
    'a deploy names the interrupted failover that has left a group without a leader',
    'rare site events on six hosts',
    [
      'lose most of site west',
      'replace the disk of c; deploy east',
      'failover east --to east; killed before a: follow g0',
      'lose most of site east',
    ],
  ],
  [
    'a deploy does not overlook a stopped voter beside an empty host while the standbys run',
    'two active sites on six hosts',
    [
      'heal the link',
      'return west',
      'replace the disk of f; deploy west; power cut before f: prepare',
      'lose site east',
      'failover west --to west; power cut before d: write the record',
    ],
  ],
  [
    'a deploy leads to a failover when one of two voters has lost its disk',
    'rare site events on six hosts',
    [
      'switch west --to west; power cut before a: send the new voters of g0',
      'switch east --to east',
      'replace the disk of c; deploy east',
    ],
  ],
  [
    'status ends one of two sites that have removed each other, also if removed members start',
    'rare site events on six hosts',
    [
      'lose most of site west',
      'cut the link',
      'failover west --to west --allow-minority',
      'remove the absent standbys at west',
      'remove the absent standbys at east',
    ],
  ],
  [
    'a deploy that has started only the standbys names the stopped voters',
    'two active sites on six hosts',
    [
      'heal the link',
      'replace the disk of f; deploy west',
      'return east; power cut before a: start g0',
      'failover west --to west; killed before d: write the record',
    ],
  ],
  [
    'a founder that was stopped during the first replacement starts with the new list',
    'one site',
    [
      'restore conf --from /backups --without-host c; power cut before b: stop g0',
      'in copy replace c with g; deploy copy',
      'in staging replace z with c; deploy staging',
    ],
  ],
  [
    'a deploy that reaches neither site does not advise to leave one out',
    'two healthy sites',
    [
      'reboot d,e,f without the disk',
      'renumber a,b,c,d,e,f; in conf replace a,b,c,d,e,f with a2,b2,c2,d2,e2,f2; deploy conf',
      'lose fresh; pull fresh --host f2',
    ],
  ],
  [
    'the pull that a restore names brings an older copy up to date',
    'leftover journal of 0.3.0',
    ['in conf raise hours; deploy conf --canary', 'reinstall a', 'in copy replace b,c with g,h; deploy copy'],
  ],
  [
    'an older copy lists a host that another deployment has taken over',
    'one site of 0.3.0',
    [
      'in copy replace b,c with g,h; deploy copy',
      'replace the disk of a,b,c',
      'copy conf to copy',
      'in staging replace z with c; deploy staging',
    ],
  ],
  [
    'a directory that knows no founded group is not told to undo an edit',
    'leftover journal of 0.3.0',
    ['power off c', 'replace the disk of a,b', 'lose fresh; pull fresh --host b', 'replace the disk of a,b'],
  ],
  [
    'a host with data from before a failover gets a new address',
    'two healthy sites',
    [
      'reboot c without the disk',
      'renumber a; in conf replace a with a2; deploy conf',
      'failover copy --to west',
      'power off f',
    ],
  ],
  [
    'a host that is left out is not named as stopped',
    'two healthy sites',
    ['power off a', 'power off f', 'reinstall b'],
  ],
  [
    'two hosts are replaced while the only kept member of one group is stopped',
    'replaced hosts',
    [
      'in conf add g1; deploy conf',
      'restore conf --from /backups; killed before g: stop g0',
      'in conf replace g,h with i,j; deploy conf; power cut before i: install dledger-mount.conf',
    ],
  ],
  [
    'a site returns after a restore that it missed, and the start of another',
    'two healthy sites',
    [
      'power off d,e,f',
      'restore copy --from /backups --without-site west',
      'restore conf --from /backups --without-site west --broker-group g0; killed before b: write the record',
      'power on d,e,f',
      'in copy add g1; deploy copy',
    ],
  ],
  [
    "a restored group without sites does not block the rest of the other group's failover",
    'two sites of 0.3.0',
    ['failover conf --to west; killed before e: fence g0', 'restore copy --from /backups --site west'],
  ],
  [
    'an address change ends although a failover has interrupted it',
    'two sites',
    [
      'replace the disk of a,b,c',
      'renumber a,b,c,d,e,f; in conf replace a,b,c,d,e,f with a2,b2,c2,d2,e2,f2; deploy conf',
    ],
  ],
  [
    'one group fails over while the other has a leader',
    'two sites',
    [
      'restore conf --from /backups --without-site east --broker-group g0; power cut before d: set aside g0',
      'in conf replace b,c with g,h; deploy conf',
    ],
  ],
  [
    'a failover does not start the standbys of a group that is not founded yet',
    'two healthy sites',
    [
      'in conf add g1; deploy conf; killed before f: start dledger-broker',
      'reboot a,b,c without the disk',
      'failover conf --to west',
      'reboot f without the disk',
    ],
  ],
  [
    'a directory remembers a restore at the site that a deploy leaves out',
    'two sites',
    [
      'restore conf --from /backups --without-site east --broker-group g0',
      'cut off d,e,f',
      'upgrade the workstation; deploy conf --without-site east',
      'power on a,b,c',
    ],
  ],
  [
    'a new member does not get the id of an abandoned one that another has met',
    'replaced hosts',
    [
      'in conf replace g,h with i,j; deploy conf; power cut before j: unmark dledger-broker',
      'power off a',
      'in conf replace j with k; deploy conf',
    ],
  ],
  [
    'a replacement is undone until the stopped voters run',
    'two sites',
    [
      'in copy add g1; deploy copy --without-site east',
      'in copy replace c with g; deploy copy',
      'restore conf --from /backups --without-site east --broker-group g0; power cut before d: set aside g0',
      'restore copy --from /backups --site east',
      'reboot f without the disk',
    ],
  ],
  [
    'a deploy names the replaced host whose member the election needs',
    'leftover journal of 0.3.0',
    [
      'reinstall a',
      'in copy replace c with g; deploy copy; power cut before g: start dledger-broker',
      'reboot c without the disk',
    ],
  ],
  [
    'a restart that leaves a group degraded names the remedy',
    'two sites of 0.3.0',
    [
      'restore conf --from /backups --without-site east',
      'power on a,b,c',
      'restore conf --from /backups --site east --broker-group g0',
    ],
  ],
  [
    'a canary that waits for a stopped member on another host advises its start',
    'two groups',
    [
      'restore conf --from /backups --broker-group g0; power cut before b: stop g0',
      'in conf raise hours; deploy conf --without-host b --canary',
    ],
  ],
  [
    'a canary that cannot start a majority says so',
    'two sites of 0.3.0',
    [
      'restore conf --from /backups --without-site east --broker-group g0; killed before f: set aside g0',
      'in conf raise hours; deploy conf --without-site east --canary',
    ],
  ],
  [
    'a site that lacks the data of one group is not taken for an edit',
    'two sites of 0.3.0',
    [
      'restore conf --from /backups --without-site east',
      'restore conf --from /backups --without-site east --broker-group g0; power cut before d: restore g0',
      'back up',
    ],
  ],
  [
    'addresses change without a host that was reinstalled meanwhile',
    'one site',
    [
      'renumber a; in conf replace a with a2; deploy conf; power cut before a2: write the record',
      'reinstall b',
    ],
  ],
  [
    'a move that has lost most of its members points to a restore',
    'two groups',
    [
      'renumber a,b,c; in conf replace a,b,c with a2,b2,c2; deploy conf; killed before a2: start dledger-broker',
      'reinstall a2',
      'reinstall b2',
    ],
  ],
  [
    'stopped members start before a host with a running one restarts',
    'two sites of 0.3.0',
    ['restore conf --from /backups --without-site east; killed before f: set aside g0', 'power off d'],
  ],
  [
    'the members to stop before a failover are those that run, whatever the file lists',
    'two sites',
    [
      'failover copy --to west; power cut before e: fence g1',
      'reinstall d',
      'in conf replace b,c with g,h; deploy conf',
    ],
  ],
  [
    'a group recovers when its voters lose their data before any standby is admitted',
    'two healthy sites',
    [
      'restore copy --from /backups --site east',
      'deploy conf; power cut before f: unmark dledger-broker',
      'replace the disk of a,b,c',
    ],
  ],
  [
    'a site of members that were never admitted points to a restore',
    'two healthy sites',
    [
      'restore copy --from /backups --site west',
      'in conf replace c with g; deploy conf; killed before place 2 in g0',
      'replace the disk of d,e,f',
    ],
  ],
  [
    'a move leaves out a replacement host that was reinstalled',
    'replaced hosts',
    ['renumber a; in conf replace a with a2; deploy conf; power cut before a2: prepare', 'reinstall g'],
  ],
  [
    'a new member that a voter outside the file has refused is replaced',
    'replaced hosts',
    [
      'in conf replace g,h with i,j; deploy conf; killed before admit 7 in g0',
      'pull copy',
      'in copy replace i,j with k,l; deploy copy',
    ],
  ],
  [
    'a group without a leader restarts its members before it records their addresses',
    'two groups',
    [
      'reinstall a',
      'restore conf --from /backups --broker-group g0',
      'renumber a,b,c; in conf replace a,b,c with a2,b2,c2; deploy conf; killed before b2: write the record',
      'power off c2',
    ],
  ],
  [
    'a leader hands over its role at an address that its group has not recorded',
    'replaced hosts of 0.3.0',
    [
      'in conf add g1; deploy conf',
      'renumber a,g,h; in conf replace a,g,h with a2,g2,h2; deploy conf; killed before h2: unmark dledger-broker',
      'upgrade the workstation; deploy conf; killed before readdress 3 in g1',
    ],
  ],
  [
    'the start of one site does not wait for a repair at the other',
    'two sites of 0.3.0',
    [
      'power on a,b,c',
      'restore copy --from /backups --site west',
      'power off d,e,f',
      'replace the disk of c',
      'restore copy --from /backups --without-site west; killed before c: set aside g0',
      'power off a',
    ],
  ],
  [
    'a running group that an older copy lacks is not taken for an addition',
    'two sites of 0.3.0',
    [
      'in copy replace b,c with g,h; deploy copy',
      'restore copy --from /backups --without-host a --site east',
      'in copy raise hoursMax; deploy copy --without-host a',
    ],
  ],
  [
    'a pull into a new directory does not reuse one that an earlier pull has filled',
    'replaced hosts of 0.3.0',
    [
      'replace the disk of a,g,h',
      'lose fresh; pull fresh --host h',
      'in conf replace a,g,h with i,j,k; restore conf --from /backups',
      'in copy replace c with l; deploy copy',
    ],
  ],
  [
    'a stopped group that an older copy lacks is not taken for an addition',
    'two sites of 0.3.0',
    [
      'failover copy --to west; killed before d: follow g1',
      'in copy replace b,c with g,h; deploy copy',
      'restore copy --from /backups --without-host a --site east',
      'in copy raise hoursMax; deploy copy --without-host a',
    ],
  ],
  [
    'a member whose join key names an earlier epoch starts after a second failover',
    'rare site events on six hosts',
    [
      'lose most of site west',
      'lose site east',
      'failover west --to west --allow-minority',
      'boot site west',
      'return west',
      'replace the disk of f; deploy west --without-site east; killed before promote 5 in g0',
      'failover west --to west',
    ],
  ],
  [
    'the advice ends after a minority has failed over three times',
    'rare site events on six hosts',
    [
      'lose most of site east',
      'failover east --to east --allow-minority; link cut before a: configure g0',
      'remove the absent standbys at east',
      'failover east --to east --allow-minority',
      'boot site east',
      'return east',
      'failover east --to east --allow-minority; power cut before a: configure g0',
    ],
  ],
  [
    'a return passes over a group that was never founded',
    'two healthy sites',
    ['in copy add g1; deploy copy; killed before e: install dledger-mount.conf', 'return copy'],
  ],
  [
    'a return finds the data of a group that its file lacks',
    'two sites of 0.3.0',
    ['failover copy --to west; killed before f: fence g1', 'return copy'],
  ],
  [
    'a return reaches old members that a deploy has replaced',
    'two active sites on six hosts',
    [
      'in west replace a,b,c with g,h,i; deploy west',
      'heal the link',
      'in west replace g,h,i with a,b,c; deploy west',
    ],
  ],
  [
    'two groups recover from former members',
    'two groups',
    [
      'in conf replace b,c with g,h; deploy conf; killed before h: install member-g1.yaml #2',
      'replace the disk of a,g,h',
      'in copy raise hoursMax; deploy copy',
    ],
  ],
  [
    'a recovery stops a survivor that the file lacks',
    'replaced hosts of 0.3.0',
    [
      'pull copy',
      'in copy replace h with i; deploy copy; power cut before i: install member.yaml #2',
      'replace the disk of a,g',
    ],
  ],
  [
    'the restore of one group does not advise the former addresses of its hosts',
    'two groups',
    [
      'reboot a,b,c without the disk',
      'pull copy',
      'renumber a,b,c; in conf replace a,b,c with a2,b2,c2; deploy conf',
      'restore copy --from /backups --broker-group g0',
    ],
  ],
  [
    'a failover finds a group that the record of a restore lacks',
    'two sites of 0.3.0',
    [
      'failover conf --to west; killed before e: fence g0',
      'restore conf --from /backups --site east --broker-group g0',
    ],
  ],
  [
    'a restore from an older copy finds the newer record on a host that the copy has dropped',
    'leftover journal of 0.3.0',
    ['in copy replace b,c with g,h; deploy copy', 'reinstall a', 'in conf replace b,c with i,j; deploy conf'],
  ],
  [
    'the former address of a host with a new disk is not taken for an absent voter',
    'replaced hosts',
    [
      'replace the disk of a,g',
      'in conf add g1; deploy conf',
      'renumber a; in conf replace a with a2; deploy conf',
    ],
  ],
  [
    'a silent host is not put back into the file',
    'replaced hosts',
    [
      'replace the disk of a,g,h',
      'renumber a; in conf replace a with a2; deploy conf',
      'reinstall a2',
      'in conf replace g,h with i,j; deploy conf',
    ],
  ],
  [
    'of two dropped hosts, only the one that answers is put back',
    'one site',
    [
      'in conf replace c with g; deploy conf',
      'renumber a; in conf replace a with a2; deploy conf; killed before g: prepare',
      'replace the disk of a2,b',
      'in conf replace g with j; deploy conf',
      'reinstall a2',
    ],
  ],
  [
    'a restore says that it starts over in one group while it continues in another',
    'two groups',
    [
      'restore conf --from /backups; power cut before c: start the restored g0',
      'reinstall a',
      'in conf replace c with g; deploy conf',
    ],
  ],
  [
    'a restore warns of the former hosts of a group that its copy of the directory lacked',
    'two sites of 0.3.0',
    [
      'replace the disk of d,e,f',
      'in copy replace b,c with g,h; deploy copy',
      'restore copy --from /backups --without-host a --site east',
    ],
  ],
  [
    'a move does not continue without a host if the others with data are no majority',
    'replaced hosts',
    [
      'renumber a,g,h; in conf replace a,g,h with a2,g2,h2; deploy conf; power cut before h2: prepare',
      'replace the disk of g2',
      'reinstall a2',
    ],
  ],
  [
    'a restore that lacks a majority without a host is repeated with that host',
    'one site',
    [
      'restore conf --from /backups --without-host b; killed before c: write the record #2',
      'reinstall a',
      'in conf raise hours; deploy conf --without-host b --canary',
    ],
  ],
  [
    'a restore does not advise starting another group that a restore at the other site has replaced',
    'two sites of 0.3.0',
    [
      'restore conf --from /backups --without-site east',
      'cut off d,e,f',
      'restore conf --from /backups --without-site west --broker-group g0',
    ],
  ],
  [
    'a host that has missed a restore during a move has its data set aside',
    'two healthy sites',
    [
      'renumber a,b,c,d,e,f; in conf replace a,b,c,d,e,f with a2,b2,c2,d2,e2,f2; deploy conf; power cut before a2: install dledger-backup.service',
      'restore conf --from /backups --without-host a2 --site west',
    ],
  ],
  [
    'a host that is put back into the file still needs its data disk',
    'one site',
    [
      'in copy replace c with g; deploy copy; killed before g: prepare #2',
      'replace the disk of a,b',
      'reboot c without the disk',
    ],
  ],
  [
    'the restore that a failover advises names a site although no host answers',
    'two healthy sites',
    [
      'reboot a,b,c without the disk',
      'renumber a,b,c,d,e,f; in conf replace a,b,c,d,e,f with a2,b2,c2,d2,e2,f2; deploy conf',
      'failover conf --to west',
    ],
  ],
  [
    'a site that has missed the addition of a group during its move gets its new addresses',
    'two healthy sites',
    [
      'renumber a,b,c,d,e,f; in conf replace a,b,c,d,e,f with a2,b2,c2,d2,e2,f2; deploy conf; power cut before b2: install namesrv.yaml',
      'in conf add g1; deploy conf --without-host b2; power cut before e2: start dledger-broker',
      'in conf raise hours; deploy conf --without-site west --canary',
    ],
  ],
  [
    'one host moves at a site that has missed the addition of a group',
    'two healthy sites',
    ['in conf add g1; deploy conf --without-site west', 'renumber d; in conf replace d with d2; deploy conf'],
  ],
  [
    'a host moves while a site lacks a group in which a member has been replaced',
    'two healthy sites',
    [
      'in conf add g1; deploy conf --without-site west',
      'in conf replace c with g; deploy conf --without-site west',
      'renumber a; in conf replace a with a2; deploy conf',
    ],
  ],
]

test.each(CASES)('%s', async (_, start, steps) => {
  const failure = await search.replay(start, steps)
  expect(failure && failureText(failure)).toBeUndefined()
})

test('a deploy starts a restored site although a standby has missed the restore', async () => {
  const sequence = await search.at('two healthy sites')
  const failure = await sequence.attempt([
    'power off f',
    'restore conf --from /backups --without-host f --site east',
    'power on f; on a,b,c run systemctl stop dledger-broker',
    'deploy conf',
  ])
  expect([failure, sequence.outcome?.error]).toEqual([undefined, ''])
})

async function outcomeOf(start: string, steps: readonly string[]) {
  const sequence = await search.at(start)
  const failure = await sequence.attempt(steps)
  expect(failure && failureText(failure)).toBeUndefined()
  return sequence.outcome
}

test('a restore notices an older copy by a group that the hosts run', async () => {
  const outcome = await outcomeOf('two sites of 0.3.0', ['restore copy --from /backups --without-site east'])
  expect([outcome?.advice?.code, outcome?.points]).toEqual(['group-unlisted', []])
})

test('a site that has missed a restore is not revived from a directory that has missed it too', async () => {
  const outcome = await outcomeOf('two healthy sites', [
    'power off a,b,c',
    'restore conf --from /backups --without-site east',
    'cut off d,e,f; bring back a,b,c',
    'deploy copy --without-site west',
  ])
  expect([outcome?.advice?.code, outcome?.points]).toEqual(['replaced-cluster', []])
})

test('a new member does not get an id that only a voter outside the file has met', async () => {
  const outcome = await outcomeOf('replaced hosts', [
    'in conf replace g,h with i,j; deploy conf; killed before admit 7 in g0',
    'pull copy',
    'in copy replace i,j with k,l; deploy copy',
  ])
  expect(outcome?.error).toBe('')
})

test('a deploy does not advise a failover away from the target of an interrupted switch', async () => {
  const outcome = await outcomeOf('rare site events on six hosts', [
    'switch east --to west; link cut before commit the new voters of g0',
    'deploy east --without-site west',
  ])
  const steps = outcome?.advice?.options.flatMap((one) => one.steps) ?? []
  expect(steps.filter(({ command }) => command === 'site failover').map(({ flags }) => flags.to)).toEqual([
    'west',
  ])
})

test('a restore that has only set data aside is not taken for a loss of disks', async () => {
  const outcome = await outcomeOf('two groups', [
    'restore conf --from /backups; killed before c: set aside g0',
    'deploy conf',
  ])
  expect(outcome?.advice?.code).toBe('restore-unfinished')
})

test('a file that lists only other hosts is told of the former ones', async () => {
  const outcome = await outcomeOf('one site', ['in conf replace a,b,c with g,h,i; deploy conf'])
  expect(outcome?.advice?.options[0]?.steps[0]).toMatchObject({
    remove: ['g', 'h', 'i'],
    add: ['a', 'b', 'c'],
  })
})

test('a host that is replaced before its admission does not stop the deploy', async () => {
  const outcome = await outcomeOf('one site', [
    'in conf list g,h; deploy conf; power cut before h: start dledger-broker',
    'in conf replace h with i; deploy conf',
  ])
  expect(outcome?.error).toBe('')
})

test('a lost majority is recovered from its survivor, which keeps its messages', async () => {
  const sequence = await search.at('two groups')
  const recover = (unit: string, file: string) =>
    `on c run systemctl stop ${unit}; recover conf --host c --config /etc/dledger/${file} --accept-data-loss`
  const steps = [
    'replace the disk of a,b',
    recover('dledger-broker', 'member.yaml'),
    recover('dledger-broker@g1', 'member-g1.yaml'),
  ]
  const failure = (await sequence.attempt(steps)) ?? (await sequence.attemptRecovery(new Set()))
  expect(failure && failureText(failure)).toBeUndefined()
  const { log } = sequence.world.hosts['c'].disk['/data/dledger'].data
  expect(log.at(-1).membership.seats.map(({ id }) => id)).toEqual([3])
  expect(log.some(({ message }) => message !== undefined)).toBe(true)
})
