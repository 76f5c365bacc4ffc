-- A restore can add or delete the row of a migrating instance, which also uses its destination.
CREATE TRIGGER instance_use_next_new AFTER INSERT ON instance WHEN NEW.next_node <> '' BEGIN
  UPDATE node_use SET cpus = cpus + NEW.cpus, memory_mib = memory_mib + NEW.memory_mib,
    seq = (SELECT MAX(seq) FROM node_use) + 1 WHERE node = NEW.next_node;
END;
CREATE TRIGGER instance_use_next_old AFTER DELETE ON instance WHEN OLD.next_node <> '' BEGIN
  UPDATE node_use SET cpus = cpus - OLD.cpus, memory_mib = memory_mib - OLD.memory_mib,
    seq = (SELECT MAX(seq) FROM node_use) + 1 WHERE node = OLD.next_node;
END;

-- Earlier restores may have left capacity in use.
UPDATE node_use SET (cpus, memory_mib) = (SELECT COALESCE(SUM(i.cpus), 0), COALESCE(SUM(i.memory_mib), 0) FROM (
  SELECT cpus, memory_mib FROM instance WHERE node = node_use.node AND state <> 'terminated' AND cpus > 0 UNION ALL
  SELECT cpus, memory_mib FROM instance WHERE next_node = node_use.node AND next_node <> '') i)
  WHERE node <> '';
