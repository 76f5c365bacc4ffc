-- The triggers of SQLite's migrations 0001 to 0073, which explain them. Those that count quotas are made by quota.go.
-- What SQLite does with views and INSTEAD OF triggers, functions do here.

-- node_use: what is on each node. seq orders the changes.

CREATE FUNCTION next_node_use() RETURNS bigint LANGUAGE plpgsql STABLE AS $$ BEGIN
  RETURN (SELECT COALESCE(MAX(seq), 0) + 1 FROM node_use);
END $$;

CREATE FUNCTION node_use_add(name text, n bigint, more_cpus bigint, more_memory bigint, more_disk bigint)
RETURNS void LANGUAGE plpgsql AS $$ BEGIN
  INSERT INTO node_use AS u (node, instances, cpus, memory_mib, disk_gib, seq)
    VALUES (name, n, more_cpus, more_memory, more_disk, next_node_use())
    ON CONFLICT (node) DO UPDATE SET instances = u.instances + n, cpus = u.cpus + more_cpus,
      memory_mib = u.memory_mib + more_memory, disk_gib = u.disk_gib + more_disk, seq = excluded.seq;
END $$;

-- node_use_change is node_use_add for a node that has a row.
CREATE FUNCTION node_use_change(name text, n bigint, more_cpus bigint, more_memory bigint, more_disk bigint)
RETURNS void LANGUAGE plpgsql AS $$ BEGIN
  UPDATE node_use SET instances = instances + n, cpus = cpus + more_cpus, memory_mib = memory_mib + more_memory,
    disk_gib = disk_gib + more_disk, seq = next_node_use() WHERE node = name;
END $$;

CREATE FUNCTION node_written() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF TG_OP = 'INSERT' THEN
    PERFORM node_use_add(NEW.id, 0, 0, 0, 0);
  ELSIF TG_OP = 'UPDATE' THEN
    IF EXISTS (SELECT 1 FROM node_use WHERE node = NEW.id AND reserved_cpus > 0) THEN
      PERFORM slot_eviction(NEW.id);
    END IF;
    PERFORM node_use_change(NEW.id, 0, 0, 0, 0);
  ELSE
    UPDATE capacity_slot SET node = '', vacant = 1 WHERE node = OLD.id;
    PERFORM node_use_change(OLD.id, 0, 0, 0, 0);
  END IF;
  RETURN NULL;
END $$;
CREATE TRIGGER node_written AFTER INSERT OR UPDATE OR DELETE ON node FOR EACH ROW EXECUTE FUNCTION node_written();

CREATE FUNCTION volume_use() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF OLD.node <> '' THEN
    PERFORM node_use_change(OLD.node, 0, 0, 0, -OLD.size_gib);
  END IF;
  IF NEW.node <> '' THEN
    PERFORM node_use_add(NEW.node, 0, 0, 0, NEW.size_gib);
  END IF;
  RETURN NULL;
END $$;
CREATE TRIGGER volume_use_new AFTER INSERT ON volume FOR EACH ROW WHEN (NEW.node <> '') EXECUTE FUNCTION volume_use();
CREATE TRIGGER volume_use_old AFTER DELETE ON volume FOR EACH ROW WHEN (OLD.node <> '') EXECUTE FUNCTION volume_use();
CREATE TRIGGER volume_use_move AFTER UPDATE ON volume FOR EACH ROW
  WHEN (OLD.node <> NEW.node OR OLD.size_gib <> NEW.size_gib) EXECUTE FUNCTION volume_use();

CREATE FUNCTION instance_use() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF TG_OP = 'INSERT' THEN
    INSERT INTO node_use AS u (node, instances, cpus, memory_mib, disk_gib, seq)
      VALUES (NEW.node, 1, NEW.cpus, NEW.memory_mib, 0, next_node_use())
      ON CONFLICT (node) DO UPDATE SET instances = u.instances + 1, cpus = u.cpus + excluded.cpus,
        memory_mib = u.memory_mib + excluded.memory_mib, seq = excluded.seq, turn = excluded.seq;
    RETURN NULL;
  END IF;
  PERFORM node_use_change(OLD.node, -(OLD.cpus > 0)::int, -OLD.cpus, -OLD.memory_mib, 0);
  IF TG_OP = 'UPDATE' THEN
    PERFORM node_use_add(NEW.node, (NEW.cpus > 0)::int, NEW.cpus, NEW.memory_mib, 0);
  END IF;
  RETURN NULL;
END $$;
CREATE TRIGGER instance_use_new AFTER INSERT ON instance FOR EACH ROW WHEN (NEW.cpus > 0)
  EXECUTE FUNCTION instance_use();
CREATE TRIGGER instance_use_old AFTER DELETE ON instance FOR EACH ROW WHEN (OLD.cpus > 0)
  EXECUTE FUNCTION instance_use();
CREATE TRIGGER instance_use_move AFTER UPDATE ON instance FOR EACH ROW
  WHEN (OLD.node <> NEW.node OR OLD.cpus <> NEW.cpus OR OLD.memory_mib <> NEW.memory_mib)
  EXECUTE FUNCTION instance_use();

CREATE FUNCTION instance_use_next() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF OLD.next_node <> '' THEN
    PERFORM node_use_change(OLD.next_node, 0, -OLD.cpus, -OLD.memory_mib, 0);
  END IF;
  IF NEW.next_node <> '' THEN
    PERFORM node_use_change(NEW.next_node, 0, NEW.cpus, NEW.memory_mib, 0);
  END IF;
  RETURN NULL;
END $$;
CREATE TRIGGER instance_use_next AFTER UPDATE ON instance FOR EACH ROW
  WHEN (OLD.next_node <> '' OR NEW.next_node <> '') EXECUTE FUNCTION instance_use_next();

-- Spot instances, and those that have been given notice.

CREATE FUNCTION spot_use_change(i instance, sign bigint) RETURNS void LANGUAGE plpgsql AS $$ BEGIN
  IF i.preemption = 'spot' THEN
    UPDATE node_use SET spot_instances = spot_instances + sign, spot_cpus = spot_cpus + sign * i.cpus,
      spot_memory_mib = spot_memory_mib + sign * i.memory_mib, seq = next_node_use()
      WHERE node IN (i.node, i.next_node) AND node <> '';
  ELSIF i.preemption = 'leaving' THEN
    UPDATE node_use SET leaving_instances = leaving_instances + sign, leaving_cpus = leaving_cpus + sign * i.cpus,
      leaving_memory_mib = leaving_memory_mib + sign * i.memory_mib, seq = next_node_use()
      WHERE node IN (i.node, i.next_node) AND node <> '';
  END IF;
END $$;

CREATE FUNCTION spot_use() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  PERFORM spot_use_change(OLD, -1);
  PERFORM spot_use_change(NEW, 1);
  RETURN NULL;
END $$;
CREATE TRIGGER spot_use_new AFTER INSERT ON instance FOR EACH ROW WHEN (NEW.preemption <> '')
  EXECUTE FUNCTION spot_use();
CREATE TRIGGER spot_use_old AFTER DELETE ON instance FOR EACH ROW WHEN (OLD.preemption <> '')
  EXECUTE FUNCTION spot_use();
CREATE TRIGGER spot_use_move AFTER UPDATE ON instance FOR EACH ROW
  WHEN ((OLD.preemption <> '' OR NEW.preemption <> '')
    AND (OLD.preemption, OLD.node, OLD.next_node, OLD.cpus, OLD.memory_mib)
     <> (NEW.preemption, NEW.node, NEW.next_node, NEW.cpus, NEW.memory_mib)) EXECUTE FUNCTION spot_use();

-- The slots of Capacity Reservations.

CREATE FUNCTION slot_sums(s capacity_slot, sign bigint) RETURNS void LANGUAGE plpgsql AS $$ BEGIN
  UPDATE node_use SET reserved_cpus = reserved_cpus + sign * s.vacant * s.cpus,
    reserved_memory_mib = reserved_memory_mib + sign * s.vacant * s.memory_mib,
    reserved_disk_gib = reserved_disk_gib + sign * CASE s.vacant WHEN 1 THEN s.disk_gib ELSE s.spare_gib END,
    seq = next_node_use() WHERE node = s.node AND s.node <> '';
  UPDATE capacity_reservation SET idle_cpus = idle_cpus + sign * s.cpus
    WHERE id = s.reservation_id AND s.instance_id = '';
END $$;

CREATE FUNCTION slot_written() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF TG_OP <> 'INSERT' THEN
    PERFORM slot_sums(OLD, -1);
  END IF;
  IF TG_OP <> 'DELETE' THEN
    PERFORM slot_sums(NEW, 1);
  END IF;
  RETURN NULL;
END $$;
CREATE TRIGGER slot_written AFTER INSERT OR UPDATE OR DELETE ON capacity_slot FOR EACH ROW
  EXECUTE FUNCTION slot_written();

CREATE FUNCTION slot_take(i instance) RETURNS void LANGUAGE plpgsql AS $$ BEGIN
  UPDATE capacity_slot s SET instance_id = i.id, node = i.node, vacant = 0,
    spare_gib = CASE WHEN s.node <> i.node OR s.disk_gib = 0 THEN 0 ELSE GREATEST(0, s.disk_gib - (
      SELECT COALESCE(SUM(size_gib), 0) FROM volume WHERE instance_id = i.id AND instance_id <> '' AND node = i.node
    )) END
  WHERE id = COALESCE(
    (SELECT MIN(id) FROM capacity_slot
      WHERE reservation_id = i.capacity_reservation AND instance_id = '' AND node = i.node),
    (SELECT id FROM capacity_slot WHERE reservation_id = i.capacity_reservation AND instance_id = ''
      ORDER BY node, id LIMIT 1));
END $$;

-- slot_eviction takes the vacant slots off a node that cannot keep them.
CREATE FUNCTION slot_eviction(name text) RETURNS void LANGUAGE plpgsql AS $$ BEGIN
  UPDATE capacity_slot SET node = '' WHERE node = name AND name <> '' AND vacant = 1 AND (
    SELECT i.cpus + u.reserved_cpus > (n.body ->> 'CPUs')::bigint
      OR i.memory_mib + u.reserved_memory_mib > (n.body ->> 'MemoryMiB')::bigint
    FROM node n JOIN node_use u ON u.node = n.id, (
      SELECT COALESCE(SUM(cpus), 0) AS cpus, COALESCE(SUM(memory_mib), 0) AS memory_mib FROM (
        SELECT cpus, memory_mib, preemption FROM instance WHERE node = name AND state <> 'terminated' UNION ALL
        SELECT cpus, memory_mib, preemption FROM instance WHERE next_node = name AND next_node <> ''
      ) placed WHERE preemption NOT IN ('spot', 'leaving')
    ) i WHERE n.id = name);
END $$;

CREATE FUNCTION slot_instance() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF OLD.capacity_reservation IS DISTINCT FROM NEW.capacity_reservation THEN
    IF OLD.capacity_reservation <> '' THEN
      UPDATE capacity_slot SET instance_id = '', vacant = 1 WHERE instance_id = OLD.id AND instance_id <> '';
      UPDATE capacity_reservation SET freed = 1 WHERE id = OLD.capacity_reservation;
    END IF;
    IF NEW.capacity_reservation <> '' THEN
      PERFORM slot_take(NEW);
    END IF;
  END IF;
  IF TG_OP = 'UPDATE' THEN
    -- The slot follows an instance that has been placed again.
    UPDATE capacity_slot SET node = NEW.node, spare_gib = CASE node WHEN NEW.node THEN spare_gib ELSE 0 END
      WHERE instance_id = NEW.id AND instance_id <> '' AND NEW.cpus > 0 AND (OLD.node <> NEW.node OR OLD.cpus = 0);
    UPDATE capacity_slot SET vacant = (NEW.cpus = 0 OR node = '' OR node NOT IN (NEW.node, NEW.next_node))::int
      WHERE instance_id = NEW.id AND instance_id <> '';
    PERFORM slot_eviction(OLD.node);
    PERFORM slot_eviction(OLD.next_node);
  END IF;
  RETURN NULL;
END $$;
CREATE TRIGGER slot_instance_new AFTER INSERT ON instance FOR EACH ROW WHEN (NEW.capacity_reservation <> '')
  EXECUTE FUNCTION slot_instance();
CREATE TRIGGER slot_instance_old AFTER DELETE ON instance FOR EACH ROW WHEN (OLD.capacity_reservation <> '')
  EXECUTE FUNCTION slot_instance();
CREATE TRIGGER slot_instance_change AFTER UPDATE ON instance FOR EACH ROW
  WHEN ((OLD.capacity_reservation <> '' OR NEW.capacity_reservation <> '')
    AND (OLD.capacity_reservation, OLD.node, OLD.next_node, OLD.cpus)
     <> (NEW.capacity_reservation, NEW.node, NEW.next_node, NEW.cpus)) EXECUTE FUNCTION slot_instance();

CREATE FUNCTION slot_reservation_old() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  DELETE FROM capacity_slot WHERE reservation_id = OLD.id;
  RETURN NULL;
END $$;
CREATE TRIGGER slot_reservation_old AFTER DELETE ON capacity_reservation FOR EACH ROW
  EXECUTE FUNCTION slot_reservation_old();

-- Networks.

CREATE FUNCTION address_released() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  INSERT INTO released_address VALUES (OLD.ip, OLD.account_id)
    ON CONFLICT (ip) DO UPDATE SET account_id = excluded.account_id;
  RETURN NULL;
END $$;
CREATE TRIGGER address_released AFTER DELETE ON address FOR EACH ROW WHEN (OLD.elastic = 1)
  EXECUTE FUNCTION address_released();

CREATE FUNCTION interface_change() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  DELETE FROM interface_group WHERE interface_id = OLD.id
    AND group_id = ANY (ARRAY(SELECT value FROM json_each(OLD.body, '$.Groups')));
  INSERT INTO interface_group SELECT value, NEW.id FROM json_each(NEW.body, '$.Groups') WHERE value IS NOT NULL;
  RETURN NULL;
END $$;
CREATE TRIGGER interface_change AFTER UPDATE ON interface FOR EACH ROW
  WHEN (OLD.body ->> '$.Groups' IS DISTINCT FROM NEW.body ->> '$.Groups') EXECUTE FUNCTION interface_change();

CREATE FUNCTION interface_old() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF OLD.body ->> '$.Prefixes' IS NOT NULL OR OLD.body ->> '$.LinkLocal' <> '' THEN
    DELETE FROM private_address WHERE vpc_id = OLD.vpc_id AND subnet_id IN (OLD.subnet_id, '')
      AND interface_id = OLD.id;
  ELSE
    DELETE FROM private_address WHERE vpc_id = OLD.vpc_id AND subnet_id = OLD.subnet_id AND interface_id = OLD.id
      AND ip = ANY (ARRAY(SELECT OLD.body ->> '$.PrivateIP'
        UNION ALL SELECT value FROM json_each(OLD.body, '$.Secondary')
        UNION ALL SELECT value FROM json_each(OLD.body, '$.IPv6')));
  END IF;
  DELETE FROM interface_group WHERE interface_id = OLD.id
    AND group_id = ANY (ARRAY(SELECT value FROM json_each(OLD.body, '$.Groups')));
  RETURN NULL;
END $$;
CREATE TRIGGER interface_old AFTER DELETE ON interface FOR EACH ROW EXECUTE FUNCTION interface_old();

CREATE FUNCTION security_group_written() RETURNS trigger LANGUAGE plpgsql AS $$ DECLARE rules text[]; BEGIN
  IF NOT json_valid(NEW.body) AND TG_OP <> 'DELETE' THEN
    RETURN NULL;
  END IF;
  rules := ARRAY(SELECT value ->> '$.ID' FROM json_each(NEW.body, '$.Rules'));
  DELETE FROM group_rule WHERE group_id = OLD.id AND id <> ALL (rules);
  INSERT INTO group_rule SELECT rule, NEW.account_id, NEW.id FROM unnest(rules) rule WHERE rule <> ''
    ON CONFLICT DO NOTHING;
  RETURN NULL;
END $$;
CREATE TRIGGER security_group_written AFTER INSERT OR UPDATE OR DELETE ON security_group FOR EACH ROW
  EXECUTE FUNCTION security_group_written();

CREATE FUNCTION vpc_old() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  DELETE FROM ipv6_range WHERE vpc_id = OLD.id;
  RETURN NULL;
END $$;
CREATE TRIGGER vpc_old AFTER DELETE ON vpc FOR EACH ROW EXECUTE FUNCTION vpc_old();
