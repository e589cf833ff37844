-- The Debian package and the manual's units, on a booted systemd. The scripts run in the guest: guest/steps.bash has
-- their functions, and manual.lua their files. All cases are in one file, so that only one guest runs at a time.
local Guest = require("package.systemd.guest")
local files = require("support.file")
local manual = require("package.systemd.manual")

it("the manual has the texts that the job systemd runs", function()
  assert.matches("ReadWritePaths", manual.setups().log_settings)
  assert.matches("kill %-STOP.*systemctl restart", manual.upgrade_steps()["rescue.txt"])
end)

it("the zoo.cfg override leaves the stock unit's directory alone, and creates the one that stops that unit", function()
  local override = manual.setups()["zoo_cfg.conf"]
  local own = assert(override:match("\nStateDirectory=\nStateDirectory=(%S+)\n"), "it keeps the stock StateDirectory")
  assert.matches("\nAssertPathExists=!%S/" .. own .. "\n", files.read("packaging/zklua-server.service"), 1, true)
  assert.matches("\nEnvironment=KRB5RCACHEDIR=%S/" .. own .. "\n", override, 1, true)
end)

if not os.getenv("ZKLUA_SPECS_VM") then -- only the job systemd boots a guest
  return
end

local guest

local function boots(suite, systemd)
  lazy_setup(function()
    guest = Guest.new()
    guest:boot(suite)
    assert.matches("^systemd " .. systemd, guest:run("systemctl --version"))
  end)
  lazy_teardown(function() guest:remove() end)
end

local function case(name, script)
  it(name, function() guest:run(script) end)
end

local function credential_cases()
  case("the password override admits only clients with the password", [[
    begin new
    override new/password.conf
    systemctl restart zklua-server
    needs_password guest:2181
    not affected password]])

  case("the TLS override admits only clients with the password", [[
    begin new
    override new/{password,tls}.conf
    systemctl restart zklua-server
    ZKLUA_TLS_CA=/etc/zklua/ca.pem needs_password tls:zk1:2281]])
end

describe("on Debian 12,", function()
  boots("bookworm", 252)

  case("the plain unit keeps its nodes in a restart, and no check of the manual reports it", [[
    begin new
    . new/enable.sh
    add_node kept
    systemctl restart zklua-server
    has_node kept
    for check in tmp password disk state; do not affected $check; done]])

  credential_cases()

  case("the unit setting in the help of elect gives its command one SIGTERM", [[
    begin new
    systemctl start zklua-server
    setting=$(zklua help elect | grep -om1 'KillMode=[a-z]*') || setting=KillMode=control-group # the default
    systemd-run -u leader -p "$setting" zklua -s $ZKLUA_SERVER elect /leader -- count-sigterms
    eventually test -e /run/sigterms
    systemctl stop leader
    equal 1 "$(</run/sigterms)"]])

  case("a timer's lock on local: is free after systemctl stop", [[
    begin new
    hang_timer
    systemctl stop fetchmail.service
    timer_runs]])

  describe("after a reboot,", function()
    lazy_setup(function()
      guest:run([[
        begin new
        . new/enable.sh
        add_node kept
        zklua queue put /outbox letter
        systemctl enable --now outbox
        eventually test -e /var/mail/started
        systemd-run --remain-after-exit -p After=outbox.service -p 'ExecStop=/bin/touch /run/finish' true
        hang_timer]])
      guest:vm("reboot")
    end)

    case("a timer's lock on local: is free", "timer_runs")
    case("the plain unit has its nodes", "has_node kept")
    case("the worker has finished and acknowledged its item", [[
      equal letter "$(</var/mail/sent)"
      left=$(zklua ls /outbox)
      equal '' "$left"
      eventually systemctl is-active outbox]])
  end)

  describe("after a power cut,", function()
    lazy_setup(function()
      guest:run([[
        begin new
        . new/enable.sh
        systemctl enable fetchmail.timer
        sync
        hang_timer
        add_node kept
        echo control >/root/unsynced]])
      guest:vm("cut")
      guest:vm("up")
      guest:run("not test -s /root/unsynced")
    end)

    case("a timer's lock on local: is free", "timer_runs")
    case("the plain unit has its nodes", "has_node kept")
  end)

  describe("with a zoo.cfg,", function()
    before_each(function() guest:run("begin new; zoo_cfg dataDir=/var/lib/zookeeper") end)

    case("the service does not start without its disk", [[
      data_disk LABEL=missing 'ext4 x-systemd.device-timeout=2'
      override new/zoo_cfg.conf
      does_not_start
      not test -e /var/lib/zookeeper/version-2
      not affected disk]])

    case("the server refuses a missing disk under 1.0's override, which the manual's check reports", [[
      data_disk LABEL=missing 'ext4 x-systemd.device-timeout=2'
      override 1.0/zoo_cfg.conf
      affected disk
      does_not_start
      logged 'is not mounted']])

    -- Each disk is empty, because the server does not check the mount of a directory that has data.
    for _, version in ipairs({ { "new", "the guide's" }, { "1.0", "1.0's" } }) do
      case(("a late disk gets the first write under %s override"):format(version[2]), "version=" .. version[1] .. [[

        mount /dev/vdb /mnt; rm -rf /mnt/*; data_directory /mnt; umount /mnt
        udevadm trigger --settle -c remove /dev/vdb
        data_disk /dev/vdb 'ext4 defaults'
        override $version/zoo_cfg.conf
        systemctl start --no-block var-lib-zookeeper.mount zklua-server
        if [ $version = 1.0 ]; then eventually logged 'is not mounted'; else sleep 4; fi
        not mountpoint /var/lib/zookeeper
        not systemctl is-active zklua-server
        udevadm trigger -c add /dev/vdb
        add_node kept
        systemctl restart zklua-server
        has_node kept
        equal /dev/vdb "$(findmnt -no SOURCE -T /var/lib/zookeeper/version-2)"]])
    end

    case("the service starts on a bind mount from the root file system", [[
      data_directory /srv/data
      data_disk /srv/data 'none bind'
      override new/zoo_cfg.conf
      systemctl start var-lib-zookeeper.mount
      systemctl start zklua-server
      add_node kept
      ls /srv/data/version-2/log.*]])

    case("a separate dataLogDir works when it is added to the settings that the guide names", [[
      data_directory /srv/log
      zoo_cfg dataDir=/var/lib/zookeeper dataLogDir=/srv/log
      override <(sed -E "s,^($(<new/log_settings))=,&/srv/log ," new/zoo_cfg.conf)
      systemctl start zklua-server
      add_node kept
      systemctl restart zklua-server
      has_node kept
      ls /srv/log/version-2/log.*]])

    case("the service refuses Debian's dataDir in /tmp", [[
      data_directory /tmp/zookeeper{,/version-2}
      ln -sf conf/zoo.cfg /etc/zookeeper/zoo.cfg
      override new/{zoo_cfg,take_over}.conf
      does_not_start
      logged /tmp/zookeeper]])

    case("the service can write Kerberos' replay cache", [[
      override new/zoo_cfg.conf
      systemctl start zklua-server
      pid=$(property MainPID)
      cache=$(grep -zoP '^KRB5RCACHEDIR=\K.*' /proc/$pid/environ | tr -d '\0')
      nsenter -t $pid -m -S "$(id -u zookeeper)" touch "$cache/krb5.rcache2"]])

    case("the take-over does not replace the nodes", [[
      override new/zoo_cfg.conf
      systemctl start zklua-server
      add_node kept
      override new/{zoo_cfg,take_over}.conf
      not bash new/take_over.sh
      refuses
      override new/zoo_cfg.conf
      keeps kept]])

    local RETURN_WITH_LOG_DIRECTORY = [[
      data_directory /srv/log
      zoo_cfg dataDir=/var/lib/zookeeper dataLogDir=/srv/log
      override <(sed -E "s,^($(<new/log_settings))=,&/srv/log ," new/zoo_cfg.conf)
      systemctl start zklua-server
      add_node kept
      systemctl stop zklua-server
      no_override
    ]]

    case("the stock unit has the nodes after the files of a dataLogDir are moved", RETURN_WITH_LOG_DIRECTORY .. [[
      mv /srv/log/version-2/* /var/lib/zookeeper/version-2
      switch_from /var/lib/zookeeper
      has_node kept]])

    case("the stock unit does not start without the files of a dataLogDir", RETURN_WITH_LOG_DIRECTORY .. [[
      not switch_from /var/lib/zookeeper
      logged 'its transaction logs are in /srv/log']])

    case("each side starts empty after the path that the guide names is renamed", [[
      start_empty() {
        refuses
        mv "$1" /srv
        systemctl start zklua-server
        equal zookeeper "$(zklua ls /)"
      }
      systemctl start zklua-server
      add_node kept
      override new/zoo_cfg.conf
      start_empty $STOCK/version-2
      no_override
      start_empty /var/lib/zklua-server-cfg]])
  end)

  for _, disk in ipairs({ { "without a separate disk", ":", "/dev/vda" }, { "with a separate disk", "stock_disk",
    "/dev/vdb" } }) do
    local function begin(version)
      return ("begin %s; %s; device=%s; . new/enable.sh; add_node kept\n"):format(version, disk[2], disk[3])
    end

    describe(disk[1] .. ",", function()
      case("the password and TLS overrides keep the nodes, and so does their removal", begin("new") .. [[
        override new/password.conf
        ZKLUA_AUTH=@/etc/zklua/password keeps kept
        override new/{password,tls}.conf
        ZKLUA_AUTH=@/etc/zklua/password ZKLUA_TLS_CA=/etc/zklua/ca.pem ZKLUA_SERVER=tls:zk1:2281 keeps kept
        no_override
        rm $STOCK/zklua.auth
        keeps kept]])

      case("a zoo.cfg does not start beside the stock unit's nodes", begin("new") .. [[
        for directory in /var/lib/{zookeeper,zklua-server} $STOCK; do
          zoo_cfg dataDir=$directory
          override <(sed "s,/var/lib/zookeeper,$directory," new/zoo_cfg.conf)
          refuses
        done
        ln -sf conf/zoo.cfg /etc/zookeeper/zoo.cfg
        override new/{zoo_cfg,take_over}.conf
        refuses
        no_override
        keeps kept]])

      it("the guide's commands move the nodes to a zoo.cfg and back, and no reboot starts empty", function()
        local function reboot(script)
          guest:vm("reboot")
          guest:run("device=" .. disk[3] .. "; find_disk; systemctl is-system-running --wait || true\n" .. script)
        end
        guest:run(begin("new") .. "zoo_cfg dataDir=/var/lib/zookeeper; override new/zoo_cfg.conf")
        reboot([[
          has_refused
          bash upgrade/switch.sh
          has_node kept
          equal $device "$(data_device /var/lib/zookeeper)"
          not affected state
          add_node later]])
        reboot("has_node later; override new/password.conf; refuses; no_override; refuses")
        reboot([[
          has_refused
          switch_from /var/lib/zookeeper
          has_node later
          equal $device "$(data_device $STOCK)"]])
        reboot("has_node kept; add_node last; override new/zoo_cfg.conf; refuses")
      end)

      case("the guide's commands start nothing without the override, and overwrite no data", begin("new") .. [[
        not bash upgrade/switch.sh
        has_node kept
        zoo_cfg dataDir=/var/lib/zookeeper
        not bash upgrade/switch.sh
        has_refused
        mkdir -p $STOCK/version-2
        not switch_from /var/lib/zookeeper
        rmdir $STOCK/version-2
        switch_from /var/lib/zookeeper
        has_node kept]])

      case("the upgrade keeps the nodes of the stock unit", begin("old") .. [[
        not affected state
        install_package new
        test "/proc/$(property MainPID)/exe" -ef /usr/bin/zklua
        has_node kept]])
    end)
  end

  case("the guide's commands read dataDir, and return beside an old state directory", [[
    begin new
    systemctl start zklua-server
    add_node kept
    zoo_cfg dataDir=/var/lib/zookeeper/data
    override new/zoo_cfg.conf
    bash upgrade/switch.sh
    has_node kept
    rm /var/lib/zklua-server
    mkdir -p /var/lib/zklua-server/version-2
    no_override
    bash <(sed '/^from=/c from=$data to=$stock' upgrade/switch.sh)
    has_node kept]])

  case("the guide's commands move a disk and back if dataDir ends in a slash, and leave no second link to it", [[
    begin new
    stock_disk
    systemctl start zklua-server
    add_node kept
    zoo_cfg dataDir=/var/lib/zookeeper/
    override new/zoo_cfg.conf
    bash upgrade/switch.sh
    has_node kept
    no_override
    bash <(sed '/^from=/c from=$data to=$stock' upgrade/switch.sh)
    has_node kept
    not test -L /var/lib/zklua-server.old]])

  case("the guide's commands leave a disk that is not in /etc/fstab mounted", [[
    begin new
    stock_disk
    systemctl start zklua-server
    add_node kept
    sed -i /zklua-server/d /etc/fstab
    zoo_cfg dataDir=/var/lib/zookeeper
    override new/zoo_cfg.conf
    not bash upgrade/switch.sh
    refuses
    no_override
    keeps kept]])

  case("a restored zklua.auth requires the password, also before the override is restored", [[
    begin new
    override new/password.conf
    systemctl start zklua-server
    ZKLUA_AUTH=@/etc/zklua/password add_node kept
    systemctl stop zklua-server
    zklua server --salvage $STOCK /srv/backup
    restore_on_new_host() {
      systemctl stop zklua-server
      rm -r /var/lib/{,private/}zklua-server
      mkdir $STOCK
      (cd /srv && bash -e <(sed '/^mv /d; s,zookeeper,private/zklua-server,g' /share/upgrade/restore.sh))
      test -e $STOCK/zklua.auth
    }
    restore_on_new_host
    systemctl start zklua-server
    needs_password guest:2181
    no_override
    restore_on_new_host
    does_not_start
    logged 'remove /var/lib/zklua-server/zklua.auth'
    rm /var/lib/zklua-server/zklua.auth
    keeps kept]])

  describe("after the take-over of zookeeperd,", function()
    lazy_setup(function()
      guest:run([[
        begin new
        grep -x dataDir=/tmp/zookeeper /etc/zookeeper/conf/zoo.cfg
        dpkg -i /root/zookeeperd_*.deb
        eventually zklua ls /
        add_node apache
        override new/{zoo_cfg,take_over}.conf
        mv() { ! pgrep java && command mv "$@"; }; export -f mv # across file systems, a running Apache loses writes
        bash new/take_over.sh || true # the cases judge its effects
        eventually systemctl is-active zklua-server]])
    end)

    case("zklua has Apache's nodes", "has_node apache; equal 0 $(property NRestarts); not affected tmp")
    case("a restart keeps the nodes", "add_node restart; systemctl restart zklua-server; has_node restart")

    case("the zoo.cfg override alone keeps the nodes, and the stock unit does not start", [[
      override new/zoo_cfg.conf
      keeps apache
      no_override
      refuses
      override new/{zoo_cfg,take_over}.conf
      keeps apache]])

    it("a reboot keeps the nodes", function()
      guest:run("add_node reboot")
      guest:vm("reboot")
      guest:run("has_node reboot; has_node apache; systemctl is-active zklua-server")
    end)

    case("a reinstall of zookeeperd leaves zklua running", [[
      dpkg -i /root/zookeeperd_*.deb
      not systemctl is-active zookeeper
      systemctl is-active zklua-server]])
  end)

  case("a server refuses data in its private /tmp, but another service's temporary server starts", [[
    begin new
    override 1.0/{zoo_cfg,take_over}.conf
    does_not_start
    logged 'PrivateTmp'
    systemctl stop zklua-server
    for clear in '' 'env -i'; do
      systemd-run --wait -p PrivateTmp=yes sh -c "$clear zklua server --data /tmp/zk & zklua -s $ZKLUA_SERVER ls /"
    done]])

  case("the guide's commands rescue the nodes from a private /tmp", [[
    begin old
    override 1.0/{zoo_cfg,take_over}.conf
    systemctl start zklua-server
    add_node kept
    rescue upgrade/rescue.txt
    has_node kept
    not affected tmp]])

  describe("the upgrade with 1.1's override", function()
    for _, directory in ipairs({ "/var/lib/zookeeper", "/var/lib/zklua-server" }) do
      case("keeps a zoo.cfg's nodes under both overrides, and on the way back from " .. directory,
        "directory=" .. directory .. [[

        begin old
        zoo_cfg dataDir=$directory
        override 1.1/zoo_cfg.conf
        systemctl start zklua-server
        add_node kept
        not affected state
        install_package new
        test "/proc/$(property MainPID)/exe" -ef /usr/bin/zklua
        has_node kept
        systemctl stop zklua-server
        chown -R zookeeper: $directory
        override <(sed "s,/var/lib/zookeeper,$directory," new/zoo_cfg.conf)
        keeps kept
        no_override
        refuses
        switch_from $directory
        has_node kept]])
    end

    case("has a check for a server that is or will be empty beside its disk, and a remedy", [[
      begin old
      stock_disk
      systemctl start zklua-server
      add_node kept
      zoo_cfg dataDir=/var/lib/zklua-server
      override 1.1/zoo_cfg.conf
      affected state
      not systemctl restart zklua-server
      eventually systemctl is-active zklua-server
      equal zookeeper "$(zklua ls /)"
      add_node beside
      affected state
      install_package new
      has_node beside
      affected state
      systemctl stop zklua-server
      mv /var/lib/zklua-server{,.old}
      zoo_cfg dataDir=/var/lib/zookeeper
      override new/zoo_cfg.conf
      bash upgrade/switch.sh
      has_node kept
      not affected state]])
  end)

  describe("the upgrade from the last release", function()
    case("does not restart a server with data in its private /tmp, and prints commands that rescue the nodes", [[
      begin old
      override 1.0/{zoo_cfg,take_over}.conf
      systemctl start zklua-server
      affected tmp
      add_node rescued
      pid=$(property MainPID)
      install_package new >/run/printed 2>&1
      has_node rescued
      equal $pid "$(property MainPID)"
      rescue /run/printed
      test "/proc/$(property MainPID)/exe" -ef /usr/bin/zklua
      systemctl restart zklua-server
      has_node rescued
      not affected tmp]])

    case("restarts a server with a password and TLS", [[
      begin old
      override old/{password,tls}.conf
      systemctl start zklua-server
      install_package new
      test "/proc/$(property MainPID)/exe" -ef /usr/bin/zklua]])

    for _, refusal in ipairs({
      { "--open beside the credential", "credential 'password'",
        "override <(grep -v ZKLUA_OPTIONS old/password.conf); systemctl start zklua-server" },
      { "options that exclude each other", "--history-size",
        "override <(printf '[Service]\\nEnvironment=\"ZKLUA_OPTIONS=--history 0 --history-size 1G\"')\n"
        .. "systemctl start zklua-server" },
      { "an override that was removed", "ZKLUA_",
        "override old/password.conf; systemctl start zklua-server; no_override" },
    }) do
      case("does not restart a server into a refusal of " .. refusal[1], ([[
        begin old
        %s
        pid=$(property MainPID)
        install_package new 2>&1 | grep -F -e "%s"
        equal $pid "$(property MainPID)"]]):format(refusal[3], refusal[2]))
    end

    case("restarts an ordinary server, even one that is not enabled", [[
      begin old
      systemctl start zklua-server
      add_node kept
      install_package new
      test "/proc/$(property MainPID)/exe" -ef /usr/bin/zklua
      has_node kept]])

    case("does not restart a server against policy-rc.d", [[
      begin old
      . old/enable.sh
      pid=$(property MainPID)
      printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
      chmod +x /usr/sbin/policy-rc.d
      install_package new
      equal $pid "$(property MainPID)"]])
  end)
end)

describe("on Debian 11,", function()
  if Guest.is_unavailable("bullseye") then
    pending("systemd 247 is not available: it comes from Debian 11")
    return
  end
  boots("bullseye", 247)

  credential_cases()

  case("a switch to a zoo.cfg and back waits for the guide's commands, which move the disk", [[
    begin new
    useradd -r zookeeper
    mkdir /etc/zookeeper
    stock_disk
    systemctl start zklua-server
    add_node kept
    zoo_cfg dataDir=/var/lib/zookeeper
    override new/zoo_cfg.conf
    refuses
    bash upgrade/switch.sh
    has_node kept
    no_override
    refuses
    switch_from /var/lib/zookeeper
    has_node kept
    rm -r /etc/zookeeper]])

  case("1.0's password override stops the start, and the upgrade leaves such a server running", [[
    begin old
    override 1.0/password.conf
    systemctl restart zklua-server
    affected password
    install_package new
    add_node anybody
    systemctl stop zklua-server
    does_not_start
    logged 'but --open allows']])
end)
