import EtcdClient
import EtcdSandbox
import Foundation
import TestSupport
import Testing

extension Command {
    @Suite("Playbooks that call others, repeat entries and layer files", .startsProcesses)
    struct Composition {
        /// Runs a script in a folder with these files, against a new cluster. The command is `tool` there.
        private func run(_ script: String, files: [String: String]) async throws -> Ended {
            let folder = try PlaybookFolder()
            for (name, text) in files { try folder.write(text, to: name) }
            return try await withEtcdCluster(.one) { cluster in
                let head = """
                    set -eu; export ETCDCTL_ENDPOINTS=\(cluster.endpoints[0]) XDG_STATE_HOME=$PWD/state
                    tool() { "$ETCD_PLAYBOOK" "$@"; }
                    fails() { local code=0; "${@:2}" || code=$?; [ "$code" = "$1" ]; }

                    """
                return try await folder.shell(head + script, within: .seconds(240))
            }
        }

        private static let stamp = """
            version: 2
            name: stamp
            inputs: {text: {type: string}}
            steps: [{id: inner, action: put, with: {key: /stamp, value: "${{ inputs.text }}"}}]
            """

        @Test("An empty variable that replaces a list is refused only if something would be deleted because of it")
        func emptiedList() async throws {
            let zone = """
                version: 2
                name: zone
                inputs: {hosts: {type: list, of: string}}
                steps:
                  - {action: snapshot, with: {to: "${{ run.id }}.db"}}
                  - {id: old, action: delete, with: {prefix: /old/}}
                  - id: zone
                    action: sync
                    with: {prefix: /zone/, allow-empty: true, keys: [{for-each: "${{ inputs.hosts }}", key: "/zone/${{ item }}", value: up}]}
                """
            let ended = try await run(
                """
                zone() { tool "$1" zone.yaml --inputs hosts.yaml "${@:2}"; }
                count() { [ "$(tool get --prefix /zone/ --keys-only | grep -c /zone/)" = "$1" ]; }
                tool put /old/a x
                zone run --confirm zone --set hosts=
                zone run --confirm zone
                ETCD_PLAYBOOK_INPUT_HOSTS= fails 3 zone plan
                ETCD_PLAYBOOK_INPUT_HOSTS= fails 3 zone run --confirm zone
                [ "$(ls ./*.db | wc -l)" = 3 ]
                fails 3 tool resume --confirm zone
                count 2
                zone run --confirm zone --set 'hosts=[]'
                count 0
                """, files: ["zone.yaml": zone, "hosts.yaml": "hosts: [web, mail]"])
            ended.expect(0, "ETCD_PLAYBOOK_INPUT_HOSTS is empty")
        }

        @Test("No flag shows a key that sync writes from a secret, and --show-new-values shows nothing of the cluster")
        func secretAmongFiles() async throws {
            let config = """
                version: 2
                name: config
                steps:
                  - action: sync
                    with: {prefix: /c/, from: keys.yaml, keys: [{key: /c/password, value: {file: password}}]}
                """
            let copy = """
                version: 2
                name: copy
                steps:
                  - {id: read, action: get, with: {key: /c/password}}
                  - {action: put, with: {key: /copy, value: "${{ steps.read.outputs.values[0] }}"}}
                  - {action: put, with: {key: /file, value: {file: password}}}
                  - {action: mirror, with: {prefix: /c/, to-prefix: /d/}}
                """
            let ended = try await run(
                """
                tool put /c/password old-Kq7vXw2m; tool put /c/mode old-mode; tool put /c/gone old-gone
                tool plan config.yaml --show-values --report json=all.json >all.txt
                grep old-mode all.txt
                fails 1 grep -e Kq7vXw2m all.txt all.json
                tool do record-state to=state.yaml prefixes=/c/
                tool plan config.yaml --show-new-values >live.txt
                mv password elsewhere
                tool plan config.yaml --show-values --against state.yaml >recorded.txt
                : >password
                fails 1 tool plan config.yaml
                mv elsewhere password
                tool plan copy.yaml --show-new-values >copy.txt
                grep /copy copy.txt
                fails 1 grep -e old- -e Kq7vXw2m copy.txt
                for plan in live.txt recorded.txt; do
                    grep '+ new-mode' $plan
                    fails 1 grep -e old- -e Kq7vXw2m -e binary $plan
                done
                tool run config.yaml --confirm config
                [ "$(tool get /c/password --print-value-only)" = new-Kq7vXw2m ]
                """,
                files: [
                    "config.yaml": config, "copy.yaml": copy, "keys.yaml": "/c: {mode: new-mode, password: x}",
                    "password": "new-Kq7vXw2m",
                ])
            ended.expect(0)
        }

        @Test("An offline plan names every item of a loop that it cannot predict")
        func unknownIterations() async throws {
            let grants = """
                version: 2
                name: grants
                steps: [{for-each: [a, b, root, c, d], action: user-grant-role, with: {user: ci, role: "${{ item }}"}}]
                """
            try await run("tool plan --offline grants.yaml", files: ["grants.yaml": grants]).expect(0, "role: root")
        }

        @Test("A part of a webhook's URL that is also the playbook's name stays in the journal")
        func nameInWebhook() async throws {
            let payments = """
                version: 2
                name: payments
                inputs: {alerts: {type: list, of: {channel: string}}}
                steps:
                  - for-each: ${{ inputs.alerts }}
                    when: len(cluster.members) == 0
                    action: notify
                    with: {url: "http://127.0.0.1:1/${{ item.channel }}"}
                """
            let ended = try await run(
                """
                tool run p.yaml --set 'alerts=[{channel: payments}, {channel: Kq7vXw2mZp9s}]'
                tool history | grep payments
                fails 1 grep -r Kq7vXw2mZp9s state/etcd-playbook/runs
                """, files: ["p.yaml": payments])
            ended.expect(0)
        }

        @Test("A login is not reused after the run has changed the password")
        func changedPassword() async throws {
            let rotate = """
                version: 2
                name: rotate
                steps:
                  - action: auth-bootstrap
                    with:
                      roles: [{name: app, permissions: [{read: {prefix: /}}]}]
                      users:
                        - {name: root, password: {env: OLD}, roles: [root]}
                        - {name: app, password: {env: OLD}, roles: [app]}
                  - {action: get, with: {key: /a}, as: &app {username: app, password: {env: OLD}}}
                  - {action: get, with: {key: /a}, as: *app}
                  - {action: user-passwd, with: {user: app, password: {env: NEW}}}
                  - {action: get, with: {key: /a}, as: *app, expect-error: {message: authentication failed}}
                """
            let ended = try await run(
                "OLD=Kq7vXw2mZp9s NEW=Zp9sKq7vXw2m tool run rotate.yaml --confirm rotate",
                files: ["rotate.yaml": rotate])
            ended.expect(0, "failed as expected")
        }

        @Test("A saved plan carries what it calls, and the run passes its own time")
        func savedPlan() async throws {
            let main = """
                version: 2
                name: main
                steps:
                  - {include: "built-in:backup", with: {folder: saved}}
                  - {id: mark, include: ../lib/stamp.yaml, with: {text: "at ${{ run.id }}"}}
                """
            let ended = try await run(
                """
                fails 64 tool plan playbooks/main.yaml --only inner
                tool plan playbooks/main.yaml --only mark
                tool plan playbooks/main.yaml --out first.plan
                tool plan playbooks/main.yaml --out second.plan
                tool run first.plan --yes 2>&1 | tee first.log
                fails 1 grep 'no longer exists' first.log
                rm -r playbooks lib
                tool del /stamp
                tool run second.plan --yes
                ls saved/*.db
                tool get /stamp
                """, files: ["playbooks/main.yaml": main, "lib/stamp.yaml": Self.stamp])
            ended.expect(0, "whose ids are private", "not selected by --only", "/stamp at 2")
        }

        @Test("An empty value widens neither a prefix through a call, nor the path of a layer")
        func emptyValues() async throws {
            let files = [
                "wipe.yaml": """
                version: 2
                name: wipe
                inputs: {prefix: {type: string}}
                steps: [{action: delete, with: {prefix: "${{ inputs.prefix }}"}}]
                """,
                "main.yaml": """
                version: 2
                name: main
                inputs: {tenant: {type: string}}
                steps: [{include: wipe.yaml, with: {prefix: "/tenants/${{ inputs.tenant }}"}}]
                """,
                "layers.yaml": """
                version: 2
                name: layers
                steps: [{action: sync, with: {prefix: /config/, from: [base, "config/${{ run.context }}"]}}]
                """,
                "base/app.yaml": "mode: green", "config/staging/app.yaml": "debug: on",
            ]
            let ended = try await run(
                """
                for tenant in a b; do tool put /tenants/$tenant/key value; done
                ! tool run main.yaml --set tenant= --confirm main || exit 1
                tool run main.yaml --set tenant=a --confirm main
                ! tool run layers.yaml --confirm layers || exit 1
                [ "$(tool get / --prefix --keys-only)" = /tenants/b/key ]
                """, files: files)
            ended.expect(0, "more keys than intended", "this layer has no text")
        }

        @Test("Secrets in records and in steps that are left out reach no journal and no program")
        func hiddenValues() async throws {
            let main = """
                version: 2
                name: main
                inputs: {teams: {type: list, of: {name: string, hook: url}}}
                steps:
                  - {id: users, for-each: "${{ inputs.teams }}", action: user-add, with: {user: "${{ item.name }}", password: {env: "PW_${{ item.name }}"}}}
                  - {id: tell, for-each: "${{ inputs.teams }}", action: notify, with: {url: "${{ item.hook }}", message: done}}
                  - {id: spy, action: user-add, with: {user: spy, password: {command: [sh, -c, "env >seen; echo Kq7vXw2mZp9s"]}}}
                """
            let ended = try await run(
                """
                PW_a=Hunter2x tool run main.yaml --inputs teams.yaml --only spy --allow-command
                grep -q PATH seen
                fails 1 grep -r Hunter2x seen state/etcd-playbook/runs
                """,
                files: ["main.yaml": main, "teams.yaml": "teams: [{name: a, hook: 'http://127.0.0.1:1/Hunter2x-1'}]"])
            ended.expect(0)
        }

        @Test("Entries that repeat in a loop have a limit, and a saved plan with a call runs from another directory")
        func limitsAndDirectories() async throws {
            let square = """
                version: 2
                name: square
                inputs: {names: {type: list, of: string}}
                steps:
                  - for-each: ${{ inputs.names }}
                    action: auth-bootstrap
                    with: {enable: false, roles: [{for-each: "${{ inputs.names }}", name: "${{ item }}"}]}
                """
            let main = "version: 2\nname: main\nsteps: [{include: ../lib/stamp.yaml, with: {text: x}}]"
            let ended = try await run(
                """
                fails 65 tool validate square.yaml --set names="$(seq -s, -f 'n%g' 1000)"
                tool plan "$PWD/playbooks/main.yaml" --out main.plan
                cd playbooks && tool run ../main.plan
                today=$(tool history --format json | grep -o '20[0-9][0-9]-[0-9][0-9]-[0-9][0-9]T' | head -1 | tr -d T)
                tool history --since "$today" --until "$today" | grep main
                tool history --until 2020-01-01 | fails 1 grep main
                """, files: ["square.yaml": square, "playbooks/main.yaml": main, "lib/stamp.yaml": Self.stamp])
            ended.expect(0, "100000 entries together")
        }

        @Test("resume notices that the caller now passes another prefix to a deletion, and otherwise continues")
        func resume() async throws {
            let tidy = """
                version: 2
                name: tidy
                inputs: {prefix: {type: string}}
                steps:
                  - {action: watch, with: {key: go, from-revision: 1}, timeout: 1h}
                  - {action: delete, with: {prefix: "${{ inputs.prefix }}"}}
                """
            let main = """
                version: 2
                name: main
                steps: [{include: "built-in:backup"}, {include: tidy.yaml, with: {prefix: /old/}}]
                """
            let ended = try await run(
                """
                tool put /old/key value
                "$ETCD_PLAYBOOK" run main.yaml --confirm main --events events &
                until grep -s -A9 '"action":"watch"' events | grep -q '"waiting"'; do kill -0 $!; sleep 0.1; done
                kill $!; fails 143 wait $!
                tool put go now
                sed -i s,/old/,/new/, main.yaml
                fails 3 tool resume
                sed -i s,/new/,/old/, main.yaml
                tool resume
                [ -z "$(tool get /old/key)" ]
                """, files: ["main.yaml": main, "tidy.yaml": tidy])
            ended.expect(0, "step 6, \"delete\", was delete", "called with prefix: /old/", "called with prefix: /new/")
            #expect(!"\(ended)".contains("no longer exists"))
        }

        @Test("A saved plan does not carry a webhook that a call is given")
        func hiddenInput() async throws {
            let tell = """
                version: 2
                name: tell
                inputs: {hook: {type: string}}
                steps: [{action: notify, with: {url: "${{ inputs.hook }}"}}]
                """
            let main = "version: 2\nname: main\nsteps: [{include: tell.yaml, with: {hook: 'http://127.0.0.1:9/t0ken'}}]"
            let ended = try await run(
                """
                tool plan main.yaml --out main.plan
                python3 -c 'import json; print(len(json.load(open("main.plan"))["files"]), "files")'
                """, files: ["main.yaml": main, "tell.yaml": tell])
            ended.expect(0, "0 files")
        }

        @Test("The user of a call is the caller's, also if the called playbook has an input with the same name")
        func login() async throws {
            let main = """
                version: 2
                name: main
                inputs: {text: {type: string, default: ann}}
                steps:
                  - action: auth-bootstrap
                    with:
                      users: [{name: root, password: {env: P_root}}, {name: ann, password: {env: P_ann}}]
                  - include: stamp.yaml
                    with: {text: root}
                    as: {username: "${{ inputs.text }}", password: {env: "P_${{ inputs.text }}"}}
                """
            let ended = try await run(
                "P_root=Zx81kqpw P_ann=Yw70jpov fails 77 tool plan main.yaml",
                files: ["main.yaml": main, "stamp.yaml": Self.stamp])
            ended.expect(0, "no role of user \"ann\" allows writing /stamp", "reads secrets from env P_ann")
        }

        @Test("Tenants come from a file, their secrets stay out of programs, and their deletion must be confirmed")
        func tenants() async throws {
            let access = """
                version: 2
                name: access
                inputs: {tenants: {type: list, of: {name: string}}}
                steps:
                  - action: auth-bootstrap
                    with:
                      enable: false
                      prune: true
                      users:
                        - {name: admin, password: {command: [sh, secret.sh]}}
                        - {for-each: "${{ inputs.tenants }}", name: "${{ item.name }}", password: {env: "P_${{ item.name }}"}}
                """
            let ended = try await run(
                """
                export P_ann=Yw70jpov
                tool plan access.yaml --offline --set 'tenants=[{name: ann}]'
                fails 65 tool validate access.yaml --set 'tenants=[{name: ..}]'
                fails 65 tool run access.yaml --allow-command --set 'tenants=[{name: ann}, {name: a/b}]'
                tool run access.yaml --allow-command --set 'tenants=[{name: ann}]' --yes
                fails 1 grep P_ann seen
                fails 3 tool run access.yaml --allow-command --set tenants= --yes
                """, files: ["access.yaml": access, "secret.sh": "env > seen; echo Zx81kqpw"])
            ended.expect(
                0, "reads secrets from env P_ann", "access.yaml:11", "EP0607", "- user ann", "--confirm access")
            #expect(!"\(ended)".contains("Yw70jpov"))
        }

        @Test(
            "A later layer wins, each key is written once, and a missing layer changes nothing",
            arguments: ["sync", "import"])
        func layers(action: String) async throws {
            let prefix = action == "sync" ? "prefix: /c/, " : ""
            let main =
                "version: 2\nname: main\nsteps: [{action: \(action), with: {\(prefix)from: [base, none.json, 'a,b.yaml']}}]"
            let ended = try await run(
                """
                mv a,b.yaml away.yaml
                tool plan main.yaml --offline
                if tool run main.yaml --yes; then exit 9; fi
                mv away.yaml a,b.yaml
                tool run main.yaml --yes
                tool plan main.yaml --detailed-exitcode
                tool run once.yaml
                tool get --prefix /c/
                tool do import from=a,b.yaml
                """,
                files: [
                    "main.yaml": main, "base/keys.yaml": "/c: {kept: base, mode: base}", "none.json": "{}",
                    "a,b.yaml": "/c: {mode: later}",
                    "once.yaml": """
                    version: 2
                    name: once
                    steps:
                      - {id: once, action: txn, with: {if: [{prefix: /c/, version: {eq: 1}}], then: [{get: {key: k}}]}}
                      - {action: assert, with: {that: [steps.once.outputs.succeeded]}}
                    """,
                ])
            ended.expect(0, "a,b.yaml does not exist on this host", "/c/kept base /c/mode later")
        }

        @Test("The example repository passes its own test on real clusters")
        func example() async throws {
            let etcd = (try EtcdBinary.system.resolve() as NSString).deletingLastPathComponent
            let line = "PATH=\"${ETCD_PLAYBOOK%/*}:\(etcd):$PATH\" '\(DocumentedPage.root)/examples/team/test.sh'"
            let ended = try await PlaybookFolder().shell(line, within: .seconds(480))
            let role = "role reports: readwrite on prefix /tenants/reports/, read on prefix /tenants/orders/"
            ended.expect(0, role, "file secrets/production/reports", "key /config/database: a value with a secret")
        }

        @Test("The guide shows the files of the example as they are")
        func guide() throws {
            let blocks = try DocumentedPage("team.md").blocks("yaml")
            #expect(!blocks.isEmpty)
            for block in blocks {
                let head = try #require(block.prefixMatch(of: /# (\S+)\n/))
                let file = try String(contentsOfFile: "\(DocumentedPage.root)/examples/team/\(head.1)", encoding: .utf8)
                #expect(block == head.0 + file)
            }
        }
    }
}
