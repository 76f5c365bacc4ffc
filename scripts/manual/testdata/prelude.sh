# shellcheck shell=bash
# What TestHowTos runs before a page's commands, in an empty directory and a private network.
# The functions eucad and systemctl stand in for systemd, and run the real binary as a simulator.
set -Eeuo pipefail
trap 'echo "failed in the block at line ${block-0}: $BASH_COMMAND" >&2' ERR
ip link set lo up
mkdir -p etc/eucad mnt srv
export EUCAD_DIR=$PWD/var/lib/eucad
settings=(--role all --hypervisor sim --sim-nodes 2 --zones 1 --aws-names off)
starts=0

# await_start waits until the server that was started last is ready.
await_start() {
	starts=$((starts + 1))
	until (($(grep -c msg=ready "$LOG" || true) >= starts)); do
		kill -0 $!
		sleep 0.05
	done
}

# drop_overridden keeps only the last value of each setting, as eucad setup does.
drop_overridden() {
	set -- "${settings[@]}"
	settings=()
	while (($#)); do
		if [[ $1 == --* && $1 != --volume-pool && ${2-} != --* && " ${*:2} " == *" $1 "* ]]; then shift; else settings+=("$1"); fi
		shift
	done
}

systemctl() {
	drop_overridden
	case $* in
	'start eucad') "$EUCAD" "${settings[@]}" & service=$! && await_start ;;
	'stop eucad') [ -z "$service" ] || { kill "$service" && wait "$service" && service=; } ;;
	*) return 1 ;;
	esac
}

eucad() {
	case $1 in
	setup)
		settings+=("${@:2}")
		systemctl stop eucad
		systemctl start eucad
		;;
	--role) exec "$EUCAD" "$@" ;; # in the background, where $! must be the server itself
	restore)
		# A whole restore refuses a cloud that has lost nothing.
		if [[ -n ${lose_store-} && $* != *--dir* ]]; then rm "$EUCAD_DIR/eucad.db"; fi
		"$EUCAD" "$@"
		;;
	*) "$EUCAD" "$@" ;;
	esac
}

# call ACTION PARAMETER... calls EC2. It is far cheaper than starting the AWS CLI.
call() {
	local IFS='&'
	curl -sSf --aws-sigv4 "aws:amz:$AWS_REGION:ec2" --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
		--data "Version=2016-11-15&Action=$*" "$AWS_ENDPOINT_URL_EC2"
}

# start_cloud starts the service, with an image and credentials.
start_cloud() {
	systemctl start eucad
	eval "$(eucad credentials --env)"
	truncate -s 1M empty.raw
	ami=$(eucad image import empty.raw --name empty)
}

# launch starts $instance on $node.
launch() {
	instance=$(call RunInstances "ImageId=$ami" InstanceType=t3.micro MinCount=1 MaxCount=1 |
		sed -n 's|.*<instanceId>\(i-[0-9a-f]*\)<.*|\1|p')
	await_state running
	# shellcheck disable=SC2034 # for the page
	node=$(eucad instances | grep -o 'sim-[a-z0-9-]*')
}

await_state() {
	until [[ $(eucad instances --state "$1") == *$instance* ]]; do sleep 0.05; done
}

newest_backup() { find "$1" -name '*.backup' | sort | tail -1; }

# hasten_rds_waiters starts "aws rds wait" only once no database is changing, because it sleeps 30 s between tries.
hasten_rds_waiters() {
	# shellcheck disable=SC2317 # the page calls it
	aws() {
		while [[ "$1 $2" == 'rds wait' &&
			$(aws rds describe-db-instances --query 'DBInstances[].DBInstanceStatus') == *ing* ]]; do
			sleep 0.5
		done
		command aws --endpoint-url "${AWS_ENDPOINT_URL:?}" "$@"
	}
}
